package gatetest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// Users are Options.Rules with a user for each kind of right on the table, and one with a tiny quota.
const Users = `{
	"roles": {"few": {"quota": {"bytes": 1}}},
	"users": {
		"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]},
		"bob": {"grants": [{"role": "reader", "tables": "t"}]},
		"dan": {"grants": [{"role": "write", "tables": "t"}]},
		"eve": {"grants": [{"role": "writer", "tables": "other"}]},
		"fay": {"grants": [{"role": "writer", "tables": "t"}, {"role": "few", "tables": "t"}]}}}`

// NewCall returns a call of a user on the table, without an operand.
func NewCall(user string, op load.Op) *route.Call {
	return &route.Call{Who: User(user), Peer: "client:1", Table: route.Named(TableName), Op: op}
}

// GetCall returns a get of a hash key with the empty sort key.
func GetCall(user, hashKey string) *route.Call {
	c := NewCall(user, load.Get)
	c.Key = key.AppendStored(nil, []byte(hashKey), nil)
	return c
}

// WriteCall returns a call with a write.
func WriteCall(user string, op load.Op, w kv.Write) *route.Call {
	c := NewCall(user, op)
	c.Write = w
	return c
}

// PutCall returns a put of a hash key with the empty sort key.
func PutCall(user, hashKey, value string) *route.Call {
	return WriteCall(user, load.Put, &kv.Put{Key: key.AppendStored(nil, []byte(hashKey), nil), Value: []byte(value)})
}

// QueryCall returns a scan with a query.
func QueryCall(user string, q kv.Query) *route.Call {
	c := NewCall(user, load.Scan)
	c.Query = q
	return c
}

// Do runs a call with time to spare, unless it has a deadline.
func (n *Node) Do(c *route.Call) *route.Call {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	_ = n.Router.Do(ctx, c) // it is c.Err
	return c
}

// Must is Do for a call that has to succeed.
func (n *Node) Must(t testing.TB, c *route.Call) *route.Call {
	t.Helper()
	require.NoError(t, n.Do(c).Err)
	return c
}

// Begin starts a call, and returns a function that waits for it.
func (n *Node) Begin(c *route.Call) (wait func() *route.Call) {
	done := make(chan *route.Call, 1)
	c.Deadline, c.Done = time.Now().Add(Patience), func(c *route.Call) { done <- c }
	n.Router.Start(c)
	return func() *route.Call { return <-done }
}
