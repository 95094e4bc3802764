package route_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

func TestAWriteWaitsForALeaderThatHasNotHeardOfTheNewLevel(t *testing.T) {
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Rules: gatetest.Users, Patience: gatetest.Patience})
	level := release.WholeEdits.Level()
	increment := &kv.Edit{HashKey: []byte("a"), Ops: object.AppendOp(nil, object.AddInteger, 0, 1, nil), Whole: true}
	p.leader.SetLevel(level - 1)
	p.origin.SetLevel(level - 1)
	require.ErrorIs(t, p.origin.Do(gatetest.WriteCall("root", load.Txn, increment)).Err, gate.ErrLevel)

	p.origin.SetLevel(level)
	c := gatetest.WriteCall("root", load.Txn, increment)
	c.Stopped = func() bool { // called before each retry
		p.leader.SetLevel(level)
		return false
	}
	results := object.Results(p.origin.Must(t, c).Outcome.Results)
	require.EqualValues(t, 1, results.Next().Int)
}
