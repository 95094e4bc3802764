package aerospike

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// anyCaller is embedded by the gate.Callers of this package. It ties them to their session and
// supplies defaults for the callbacks that their kind of request does not use.
type anyCaller struct {
	session *session
	refusal error // why the last request was not carried out
}

func (*anyCaller) Write() (kv.Write, error)            { return nil, kv.ErrInvalid }
func (*anyCaller) Key() ([]byte, error)                { return nil, kv.ErrInvalid }
func (*anyCaller) Query(key.Slots) (kv.Query, error)   { return nil, kv.ErrInvalid }
func (*anyCaller) Written(kv.Outcome)                  {}
func (*anyCaller) Found(kv.Status, *kv.Record, uint32) {}
func (*anyCaller) Rows(rows kv.Rows)                   { rows.Release() }

// Refuse implements gate.Caller.
func (c *anyCaller) Refuse(err error) { c.refusal = err }

// End implements gate.Caller. Whoever enters a pass adds it to session.running.
func (c *anyCaller) End() { c.session.running.Done() }

// Peer implements gate.Connection.
func (c *anyCaller) Peer() string { return c.session.remote }

// Afford implements gate.Connection.
func (c *anyCaller) Afford(bytes int) bool { return c.session.afford(bytes) }

// Overdrawn implements gate.Connection: there is no next request before the answer to this
// one is read.
func (*anyCaller) Overdrawn() bool { return false }

// Queue implements gate.Connection.
func (*anyCaller) Queue(task func()) { go task() }
