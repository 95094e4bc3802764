package group

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

func (c *coordinator) try(q Request) (Reply, error) {
	q.Group = "g"
	next, r, err := Apply(c.stored, &q, c.env)
	if err == nil {
		c.stored = next
	}
	return r, err
}

func (c *coordinator) claimWith(worker, filter string) Reply {
	r, err := c.try(Request{Do: Claim, Worker: worker, Filter: filter})
	require.NoError(c.t, err)
	return r
}

func TestWorkersWithALeaseHaveOneFilter(t *testing.T) {
	none, open := FilterDigest(nil, false), FilterDigest([]byte("open"), false)
	require.NotEqual(t, open, FilterDigest([]byte("open"), true))
	c := created(t)
	a := c.claimWith("a", none)
	require.Equal(t, Reply{OtherFilter: true}, c.claimWith("b", open))
	require.False(t, c.ask(Commit, "a", a.Epoch, nil).Rebalance)
	require.True(t, c.claimWith("b", open).OtherFilter, "a commit without a digest keeps the worker's filter")

	require.False(t, c.claimWith("c", none).OtherFilter)
	require.True(t, c.claimWith("c", open).OtherFilter, "a member that changes its filter")
	require.False(t, c.claimWith("old", "").OtherFilter, "a worker that sends no digest")
	c.ask(Leave, "old", a.Epoch, nil)
	c.ask(Leave, "a", a.Epoch, nil)
	require.Equal(t, key.SlotCount, c.claimWith("b", open).Share.SlotCount())

	require.True(t, c.claimWith("a", none).OtherFilter)
	c.pass(Lease + time.Millisecond)
	require.Equal(t, key.SlotCount, c.claimWith("a", none).Share.SlotCount())
}

func TestNewGroupBelongsToItsCreator(t *testing.T) {
	for name, tc := range map[string]struct {
		creator, worker Caller
		want            error
	}{
		"the creator":               {Caller{Name: "mail"}, Caller{Name: "mail"}, nil},
		"another reader":            {Caller{Name: "mail"}, Caller{Name: "other"}, ErrNotOwner},
		"an administrator's group":  {Caller{Name: "ops", Manages: true}, Caller{Name: "other"}, nil},
		"the creator has lost keys": {Caller{Name: "mail"}, Caller{Name: "mail", Partial: true}, kv.ErrInvalid},
	} {
		c := &coordinator{t: t, env: Env{NowMS: 1000, Caller: tc.creator}}
		c.ask(Create, "", 0, whole(1))
		c.env.Caller = tc.worker
		_, err := c.try(Request{Do: Claim, Worker: "w"})
		require.ErrorIs(t, err, tc.want, name)
	}
}
