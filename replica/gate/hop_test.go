package gate_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

func (p *probe) hop() *gate.Hop {
	return &gate.Hop{Request: p.Request, TableName: gatetest.TableName, Write: p.write, Key: p.key, Peer: "peer"}
}

func TestWhereAHopGoes(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	for _, tc := range []struct{ known, fallback, want string }{{"", "", ""}, {"", "guess", "guess"}, {"leader", "guess", "leader"}} {
		n.SetLeader(tc.known)
		h, sent := get("bob", "a").hop(), ""
		h.Fallback = tc.fallback
		err := n.Gate.Forward(t.Context(), h, func(_ context.Context, to string, _ auth.Parts) error { sent = to; return nil })
		require.Equal(t, tc.want, sent)
		require.Equal(t, sent == "", gate.Elsewhere(err))
	}
}

func TestHopIsChargedAndAuditedWhereItBegins(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true, Envs: map[string]string{"audit": "writes"}})
	n.SetLeader("leader")
	for _, step := range [][2]error{{kv.ErrNotLeader, kv.ErrNotLeader}, {kv.ErrBusy, kv.ErrBusy}, {nil, nil}, {nil, auth.ErrQuota}} {
		err := n.Gate.Forward(t.Context(), put("fay", "a", spree).hop(), func(context.Context, string, auth.Parts) error { return step[0] })
		require.ErrorIs(t, err, step[1])
	}
	require.Subset(t, n.Log.LastEntry().Data, logrus.Fields{"remote": "peer", "outcome": kv.ErrBusy.Error() + ": " + auth.ErrQuota.Error()})
	require.Equal(t, slices.Repeat([]string{"fay put a: forwarded"}, 3), n.AuditLines()[:3])
}

func TestQueryTakesItsPartsAlong(t *testing.T) {
	n := node(t, gatetest.Options{})
	put("root", "apple", "v").at(t, n)
	put("root", "secret", "v").at(t, n)
	h := count("ada").hop()
	_, err := n.Gate.Authorize(h)
	require.ErrorIs(t, err, kv.ErrForbidden)
	h.Narrows = true
	parts, err := n.Gate.Authorize(h)
	require.NoError(t, err)
	require.Equal(t, "1", count("root").but(func(p *probe) { p.Within = parts.Readable() }).at(t, n).value)
}

func TestMovedKnowsTheTableByEachOfItsIDs(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	n.Change(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 4, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 4})
	})
	before := time.Now()
	n.Drain()
	r := gate.Request{Table: 9, Partition: 3, Who: gatetest.User("bob")}
	h, at, ok := n.Gate.Moved(r, kv.ErrUnknown)
	require.True(t, ok)
	require.WithinRange(t, at, before, time.Now())
	require.EqualValues(t, gatetest.Table, h.Table, "as gossip names it")
	require.EqualValues(t, 0xc000, h.Slot)
	_, _, ok = n.Gate.Moved(r, kv.ErrTimeout)
	require.False(t, ok, "a write may have been done here")
	r.Table = gatetest.Table
	_, _, ok = n.Gate.Moved(r, kv.ErrUnknown)
	require.False(t, ok, "there were two partitions under this id")
}

func TestHopIsAuditedUnderAFormerName(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true, Envs: map[string]string{"audit": "all"}})
	n.Change(func(c *arion.TableConfig) { c.Name = "renamed" })
	n.Drain()
	_, err := n.Gate.Authorize(get("bob", "a").hop())
	require.NoError(t, err, "only the leader can tell")
	require.Equal(t, []string{"bob get a: forwarded"}, n.AuditLines())
}
