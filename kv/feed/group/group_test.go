package group

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

func at(from, to uint32, version uint64) Range {
	return Range{Slots: key.Slots{From: from, To: to}, At: feed.Position{History: 1, Version: version}}
}

func whole(version uint64) Ranges { return Ranges{at(0, key.SlotCount, version)} }

type coordinator struct {
	t      testing.TB
	stored []byte
	env    Env
}

func created(t testing.TB) *coordinator {
	c := &coordinator{t: t, env: Env{NowMS: 1000, Caller: Caller{Manages: true}}}
	c.ask(Create, "", 0, whole(1))
	return c
}

func (c *coordinator) ask(do Action, worker string, epoch uint64, rs Ranges) Reply {
	q := &Request{Do: do, Group: "g", Worker: worker, Epoch: epoch, Ranges: rs}
	require.NoError(c.t, q.Check())
	next, r, err := Apply(c.stored, q, c.env)
	require.NoError(c.t, err)
	c.stored = next
	return r
}

func TestSlotsMoveOnlyWhenTheirOwnerLetsGo(t *testing.T) {
	c := created(t)
	a := c.ask(Claim, "a", 0, nil)
	require.Empty(t, c.ask(Claim, "b", 0, nil).Share)
	require.True(t, c.ask(Commit, "a", a.Epoch, whole(5)).Rebalance)
	require.Empty(t, c.ask(Claim, "b", 0, nil).Share)
	require.Equal(t, key.SlotCount/2, c.ask(Claim, "a", a.Epoch, whole(7)).Share.SlotCount())
	b := c.ask(Claim, "b", 0, nil)
	require.Equal(t, key.SlotCount/2, b.Share.SlotCount())
	require.EqualValues(t, 7, b.Share[0].At.Version)
	require.True(t, c.ask(Commit, "a", a.Epoch, whole(9)).Fenced)
	require.Equal(t, b.Share, c.ask(Commit, "b", b.Epoch, Ranges{at(key.SlotCount/2, key.SlotCount, 2)}).Share, "nor does a late commit go back")
}

func TestNoCommitCountsAfterATakeoverOrAReset(t *testing.T) {
	for name, interrupt := range map[string]func(*coordinator){
		"lease": func(c *coordinator) {
			c.pass(Lease + time.Millisecond)
			c.ask(Leave, "b", c.ask(Claim, "b", 0, nil).Epoch, nil)
		},
		"reset": func(c *coordinator) { c.ask(Reset, "", 0, whole(1)) },
	} {
		for _, do := range []Action{Commit, Claim, Leave} {
			c := created(t)
			a := c.ask(Claim, "a", 0, nil)
			interrupt(c)
			require.True(t, c.ask(do, "a", a.Epoch, whole(9)).Fenced, name)
			require.EqualValues(t, 1, c.ask(Claim, "a", 0, nil).Share[0].At.Version, name)
		}
	}
}

func (c *coordinator) pass(d time.Duration) { c.env.NowMS += uint64(d.Milliseconds()) }

func (c *coordinator) state(oldest ...Range) string {
	all, err := Describe(map[string][]byte{"g": c.stored}, oldest, c.env)
	require.NoError(c.t, err)
	return all[0].State()
}

func TestLateCommitCountsIfNobodyHasTakenOver(t *testing.T) {
	for _, do := range []Action{Commit, Claim, Leave} {
		c := created(t)
		a := c.ask(Claim, "a", 0, nil)
		c.pass(time.Hour)
		require.Equal(t, "stopped", c.state())
		require.False(t, c.ask(do, "a", a.Epoch, whole(9)).Fenced)
		require.EqualValues(t, 9, c.ask(Claim, "a", 0, nil).Share[0].At.Version)
		require.Equal(t, "running", c.state())
	}
}

func TestGroupStallsOnlyIfItsBacklogStands(t *testing.T) {
	for want, step := range map[string]uint64{"running": 1, "stalled": 0} {
		c := created(t)
		a := c.ask(Claim, "a", 0, nil)
		for i := range uint64(70) {
			c.pass(time.Second)
			idle := at(100, key.SlotCount, 1+i)
			idle.UntilMS = c.env.NowMS
			c.ask(Commit, "a", a.Epoch, Ranges{at(0, 100, 1+i*step), idle})
		}
		require.Equal(t, want, c.state())
		require.Equal(t, "lost", c.state(at(0, 100, 99)))
		c.ask(Reset, "", 0, whole(99))
		require.Equal(t, "running", c.state(at(0, 100, 99)))
	}
}

func TestWorkersThatFenceEachOtherStallTheirGroup(t *testing.T) {
	c := created(t)
	epoch := c.ask(Claim, "w1", 0, nil).Epoch
	for i := range 8 {
		c.pass(Lease + time.Second)
		require.True(t, c.ask(Claim, fmt.Sprint("w", i%2), epoch, whole(9)).Fenced)
	}
	require.Equal(t, "stalled", c.state())
}

func TestReadersLeaveRoomForOthers(t *testing.T) {
	stored := map[string][]byte{}
	var counts []int
	for _, name := range []string{"a", "b", "c", "d", "root"} {
		caller, before := Caller{Name: name, Manages: name == "root"}, len(stored)
		for CheckRoom(stored, caller) == nil {
			next, _, err := Apply(nil, &Request{Do: Create, Ranges: whole(1)}, Env{Caller: caller})
			require.NoError(t, err)
			stored[fmt.Sprint(len(stored))] = next
		}
		counts = append(counts, len(stored)-before)
	}
	require.Equal(t, []int{64, 64, 64, 32, 32}, counts)
}

func TestUserKeepsItsGroupWhenItsGrantIsWidened(t *testing.T) {
	c := &coordinator{t: t, env: Env{NowMS: 1000, Caller: Caller{Name: "ada", Partial: true}}}
	c.ask(Create, "", 0, whole(1))
	c.env.Partial = false
	require.NotEmpty(t, c.ask(Claim, "a", 0, nil).Share)
}

func TestRangesOfAShardGrowTogether(t *testing.T) {
	rs := Ranges{at(0, 10, 7), at(10, 20, 3), at(20, 30, 1)}
	reads := rs.Reads(func(uint32) (Range, error) { return at(0, 20, 9), nil })
	require.Equal(t, Ranges{at(0, 20, 3), at(20, 30, 1)}, reads)
	require.Equal(t, rs, rs.Reads(func(uint32) (Range, error) { return Range{}, kv.ErrBusy }))
	require.Equal(t, []key.Slots{{From: 10, To: 20}}, rs.Pending(nil, reads[0].Slots, 7, 1))
	require.Len(t, rs.Pending(nil, reads[0].Slots, 8, 1), 2)
	require.Equal(t, Ranges{at(0, 20, 8), at(20, 30, 1)}, rs.Advance(at(0, 20, 8)))
}

func FuzzRequest(f *testing.F) {
	f.Add([]byte(`{"do":"claim","group":"g","worker":"a","epoch":1000,"ranges":[{"slots":{"from":3,"to":9},"at":{"History":1,"Version":4}}]}`))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		_, _ = Describe(map[string][]byte{"g": encoded}, nil, Env{})
		var q Request
		if json.Unmarshal(encoded, &q) != nil || q.Check() != nil || q.Do == List || q.Do == Delete || q.Do == CreateOwned {
			return
		}
		c := created(t)
		c.ask(Claim, "a", 0, nil)
		c.ask(q.Do, q.Worker, q.Epoch, q.Ranges)
		s, err := load(c.stored)
		require.NoError(t, err)
		require.Equal(t, key.SlotCount, s.Ranges.SlotCount())
	})
}

func TestAFailureOutlastsItsWorker(t *testing.T) {
	c := created(t)
	leave := &Request{Do: Leave, Group: "g", Worker: "a", Epoch: c.ask(Claim, "a", 0, nil).Epoch, Failure: "secret"}
	var err error
	c.stored, _, err = Apply(c.stored, leave, c.env)
	require.NoError(t, err)
	require.Equal(t, "failing", c.state())
	for _, blind := range []bool{true, false} {
		c.env.Blind = blind
		all, err := Describe(map[string][]byte{"g": c.stored}, nil, c.env)
		require.NoError(t, err)
		require.Equal(t, blind, all[0].LeftWith != "secret")
	}
	c.ask(Leave, "b", c.ask(Claim, "b", 0, nil).Epoch, nil)
	require.Equal(t, "stopped", c.state())
}
