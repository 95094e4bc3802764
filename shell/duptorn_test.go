package shell_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// notes makes the cluster answer like a duplicate in the state that the argument names.
func (g *golden) notes(t *testing.T, d *datadriven.TestData) {
	t.Helper()
	const sender, nowMS = 7, (key.EpochUnix + 1000) * 1000
	reply := &arion.DuplicateResponse{
		Err: base.ErrorCodeOf(code.OK), Table: 1, EndSlot: key.SlotCount, CopyNext: []byte{},
		NowMs: new(int64(nowMS)), Hidden: new(false),
	}
	note := func(name []byte, value uint64) {
		c := feed.Change{Kind: feed.Put, Key: name, Value: binary.BigEndian.AppendUint64(nil, value)}
		reply.Notes = c.AppendTo(reply.Notes, 1)
	}
	mark := func(id uint64, step feed.Step, record byte) {
		note(txn.MarkNote(sender, bytes.Repeat([]byte{record}, key.SlotLen+kv.DigestLen), feed.Txn{ID: id, Step: step, Deadline: 1005}), 2)
	}
	note(txn.SettledNote(sender, key.AllSlots), nowMS)
	if d.HasArg("copying") {
		note(txn.UnmarkedNote(sender, key.AllSlots), nowMS)
	}
	if d.HasArg("torn") {
		mark(1, feed.RolledForward, 0xaa)
		mark(1, feed.Locked, 0xbb)
		mark(1, feed.Committed, 0)
		mark(2, feed.RolledForward, 0xcc)
	}
	g.cluster.Script(fakekv.Match{RPC: frame.RPCArionDuplicate}, 0, fakekv.Action{Reply: reply})
}
