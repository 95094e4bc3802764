package service

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// undecided is a group whose proposals get no outcome.
type undecided struct {
	*leader
	why error
}

func (g undecided) Propose(context.Context, catalog.Command) (catalog.Result, error) {
	return catalog.Result{}, g.why
}

// Clients take ServiceNotActive for "nothing was done", and go to the next server.
func TestStopInTheMiddleOfAChange(t *testing.T) {
	l := newLeader(t, 0)
	l.o.Group = undecided{l, context.Canceled}
	c := method[admin.ConfigurationRenameAppRequest, admin.ConfigurationRenameAppResponse]{writes: true, serve: l.renameTable, fail: renameReply}
	r := run(t.Context(), l.Service, c, &admin.ConfigurationRenameAppRequest{}, true)
	require.Equal(t, code.ClassUnknownOutcome, r.Err.Code().Class())
}

func TestCommandWithoutAnOutcome(t *testing.T) {
	for why, unknown := range map[error]bool{context.DeadlineExceeded: true, context.Canceled: true, code.Errorf(code.Busy, "full"): false} {
		l := newLeader(t, 1)
		l.o.Group = undecided{l, why}
		_, err := l.run("node.drain", address(1))
		require.Equal(t, unknown, strings.Contains(err.Error(), ops.OutcomeUnknown), err)
	}
}

func TestForwardedCommandWithoutAnAnswer(t *testing.T) {
	for first, unknown := range map[error]bool{io.ErrUnexpectedEOF: true, rpc.ErrUnreachable: false, code.Errorf(code.Busy, "deposed"): false} {
		l := newLeader(t, 1)
		l.leads, l.elsewhere = false, 2
		l.answer = func(string, string, frame.Message, frame.Message) error {
			if len(l.calls) == 1 {
				return first
			}
			l.cancel() // the time is up
			return rpc.ErrUnreachable
		}
		_, err := l.run("node.drain", address(1))
		require.Equal(t, unknown, strings.Contains(err.Error(), ops.OutcomeUnknown), err)
	}
}

// A removal cannot be called off and keeps all others from beginning, that of a dead server too.
func TestRemovalOfAMetaLeavesAMajority(t *testing.T) {
	for name, tc := range map[string]struct {
		metas   uint64
		dead    []uint64
		remove  string
		refused bool
	}{
		"all are there":              {3, nil, "2", false},
		"the dead one":               {3, []uint64{3}, "3", false},
		"a living one beside a dead": {3, []uint64{3}, "2", true},
		"the leader beside a dead":   {3, []uint64{3}, "1", true},
		"three of four are left":     {5, []uint64{5}, "2", false},
		"two of four are left":       {5, []uint64{4, 5}, "2", true},
		"the only one":               {1, nil, "1", true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 0)
			for id := uint64(1); id <= tc.metas; id++ {
				l.must(&catalog.RecordMeta{ReplicaID: id, NodeID: int64(id), Address: l.o.Address(id)})
			}
			l.answer = func(addr, name string, arg, result frame.Message) error {
				if slices.ContainsFunc(tc.dead, func(id uint64) bool { return l.o.Address(id) == addr }) {
					return rpc.ErrUnreachable
				}
				return statusOf(addr, 1, 1, &arion.ReplicaReport{State: arion.ReplicaState_SERVING})(addr, name, arg, result)
			}
			_, err := l.run("meta.remove", tc.remove)
			require.Equal(t, tc.refused, err != nil, err)
			require.Equal(t, !tc.refused, l.state.MetaChanging())
		})
	}
}

// forwardingTo returns a follower whose first forwarded command fails with first, and whose later
// ones are answered with then.
func forwardingTo(t *testing.T, first error, then string) *leader {
	l := newLeader(t, 0)
	l.leads, l.elsewhere = false, 2
	l.answer = func(_, _ string, _, result frame.Message) error {
		if l.changed.Fire(); len(l.calls) == 1 {
			return first
		}
		result.(*base.String).V = then
		return nil
	}
	return l
}

func TestSplitIsForwardedAgainOnlyIfItWasNotExecuted(t *testing.T) {
	l := forwardingTo(t, rpc.ErrConnectionLost, "split again")
	l.refuses("shard.split a.0", ops.OutcomeUnknown)
	require.Len(t, l.calls, 1)

	forwardingTo(t, rpc.ErrUnreachable, "split").says("shard.split a.0")
	forwardingTo(t, code.Errorf(code.Busy, "deposed"), "split").says("shard.split a.0")
}

// The repetition may be refused just because the first attempt has succeeded.
func TestRefusalAfterALostAnswerStaysInDoubt(t *testing.T) {
	forwardingTo(t, rpc.ErrConnectionLost, "error: no node").refuses("node.forget n", ops.OutcomeUnknown)
	forwardingTo(t, rpc.ErrConnectionLost, "forgotten").says("node.forget n")
	_, err := forwardingTo(t, rpc.ErrUnreachable, "error: no node").run("node.forget", "n")
	require.EqualError(t, err, "no node")
}

// The shell recognizes an unknown outcome by the end of the error.
func TestEveryChangeWithoutAnOutcomeSaysSo(t *testing.T) {
	l := newLeader(t, 4)
	l.create("a", 1, 2, 3)
	l.silence(1, 2)
	l.answer = statusOf(address(3), 3, 1, &arion.ReplicaReport{TableID: 1, Group: l.state.Shard(1, 0).Group, ReplicaID: 3})
	l.setPlan(plan.Plan{Name: "p"})
	l.putFile("bulk_load_info", `{"partition_count":4}`)
	id := l.save(backup.Manifest{Plan: "p", Tables: savedTable("a", 1)})
	lost, _ := withLostTable(t)
	for command, on := range map[string]*leader{
		"backup.restore file:./ " + id + " a b until=- replicas=-": l,
		`bulk_load.start a {"url":"file:./"}`:                      l,
		"backup.create q file:./ every=- keep=-":                   l,
		"backup.cancel p":                                          l,
		"shard.recover a yes":                                      l,
		"shard.split a.0":                                          l,
		"setting copies 1":                                         l,
		"udf.put a.lua x":                                          l,
		"catalog.merge " + address(1) + " yes":                     lost,
	} {
		on.o.Group = undecided{on, context.DeadlineExceeded}
		words := strings.Fields(command)
		_, err := on.run(words[0], words[1:]...)
		assert.Regexp(t, ops.OutcomeUnknown+"$", err, command)
	}
}
