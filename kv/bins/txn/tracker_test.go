package txn

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/skip"
)

const startMS = (key.EpochUnix + 1000) * 1000

// marked is a mark at a number of milliseconds after startMS. Its deadline is ten seconds after that.
type marked struct {
	ms      uint64
	id      uint64
	step    feed.Step
	record  string
	records uint32
}

func track(t *testing.T, k *Tracker, horizon uint64, marks ...marked) Incomplete {
	for _, m := range marks {
		if m.ms <= horizon {
			var w feed.Writer
			w.Reset(startMS + m.ms)
			w.Mark([]byte(m.record), feed.Txn{ID: m.id, Step: m.step, Records: m.records, Deadline: 1010})
			require.NoError(t, k.Take(w.Bytes()))
		}
	}
	return k.End(startMS + horizon)
}

func TestWhichTransactionsAreIncomplete(t *testing.T) {
	const lock, roll, commit = feed.Locked, feed.RolledForward, feed.Committed
	half := []marked{{1, 1, lock, "a", 0}, {3, 1, commit, "", 2}, {4, 1, roll, "a", 0}}
	for name, tc := range map[string]struct {
		more     []marked
		locks    map[uint64][][]byte
		finished []uint64
		horizon  uint64
		want     []uint64
	}{
		"whole":                           {more: []marked{{5, 1, lock, "b", 0}, {6, 1, roll, "b", 0}}, horizon: 100},
		"rolled after the moment":         {more: []marked{{5, 1, lock, "b", 0}, {101, 1, roll, "b", 0}}, horizon: 20_000, want: []uint64{1}},
		"locked by a clock that is ahead": {more: []marked{{500, 1, lock, "b", 0}}, horizon: 20_000, want: []uint64{1}},
		"a listed record may be locked":   {horizon: 10_999, want: []uint64{1}},
		"a listed record never was":       {horizon: 11_000},
		"locked in the backup":            {locks: map[uint64][][]byte{1: {[]byte("b")}}, horizon: 20_000, want: []uint64{1}},
		"finished by the backup":          {finished: []uint64{1}, horizon: 100},
		"others build on it": {horizon: 100, want: []uint64{1, 2, 3}, more: []marked{
			{5, 2, roll, "c", 0}, {6, 3, commit, "", 1}, {6, 3, roll, "c", 0}, {7, 2, commit, "", 2}, {7, 2, roll, "a", 0}, {8, 4, commit, "", 1}, {8, 4, roll, "d", 0}}},
	} {
		got := track(t, NewTracker(startMS+100, tc.finished, tc.locks), tc.horizon, slices.Concat(half, tc.more)...)
		require.Equal(t, tc.want, slices.Sorted(maps.Keys(got.IDs)), name)
		if tc.want != nil {
			require.Equal(t, "a", got.Records[0], name)
			require.EqualValues(t, startMS+4, got.SinceMS, name)
		}
	}
}

func TestRecordsThatWereStillLockedAreNamed(t *testing.T) {
	left := track(t, NewTracker(startMS+100, nil, nil), 100,
		marked{1, 1, feed.Locked, "a", 0}, marked{2, 1, feed.Committed, "", 2}, marked{2, 1, feed.RolledForward, "b", 0}, marked{3, 2, feed.Locked, "undecided", 0})
	require.Equal(t, []string{"a", "b"}, left.Records)
}

func awaitingRepeats(until uint64) *Tracker {
	k := NewTracker(startMS+until, nil, nil)
	k.AwaitRepeats = true
	return k
}

func TestRepeatedMarkBelongsToItsTransaction(t *testing.T) {
	for _, first := range []uint64{5, 999} {
		for _, repeated := range []uint64{first, first + 1} {
			marks := []marked{{first, 1, feed.Committed, "", 1}, {first, 1, feed.RolledForward, "a", 0}, {repeated, 1, feed.RolledForward, "a", 0}}
			require.Empty(t, track(t, awaitingRepeats(repeated), repeated, marks...).IDs)
			require.Equal(t, first < repeated, track(t, awaitingRepeats(first), 20_000, marks...).IDs[1], "a moment between the two")
		}
	}
}

// transfers runs interleaved transactions over accounts whose clocks differ. It returns their marks
// in the order of those clocks, and the balance that each roll forward leaves.
func transfers(r *rand.Rand) (marks []marked, balances map[marked]int) {
	type running struct {
		id       uint64
		accounts []string
		step     int
	}
	names, skew, locked, balance := []string{"a", "b", "c", "d", "e", "f"}, map[string]uint64{}, map[string]bool{}, map[string]int{}
	for _, name := range append(names, "") {
		skew[name] = r.Uint64N(60)
	}
	balances, clients := map[marked]int{}, make([]running, 3)
	for now := range uint64(400) {
		c := &clients[r.IntN(len(clients))]
		if c.step == 0 {
			free := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return locked[name] })
			r.Shuffle(len(free), func(i, j int) { free[i], free[j] = free[j], free[i] })
			*c = running{id: now + 1, accounts: free[:2]}
			locked[free[0]], locked[free[1]] = true, true
		}
		m := marked{id: c.id, step: feed.Committed, records: 2}
		if c.step < 2 {
			m = marked{id: c.id, step: feed.Locked, record: c.accounts[c.step]}
		} else if c.step > 2 {
			m = marked{id: c.id, step: feed.RolledForward, record: c.accounts[c.step-3]}
			balance[m.record] += int(c.id) * (2*c.step - 7)
			locked[m.record] = false
		}
		m.ms = now + skew[m.record]
		marks, balances[m], c.step = append(marks, m), balance[m.record], (c.step+1)%5
	}
	slices.SortStableFunc(marks, func(a, b marked) int { return cmp.Compare(a.ms, b.ms) })
	return marks, balances
}

func TestSumIsRightAtEveryMoment(t *testing.T) {
	skip.IfShort(t)
	for seed := range uint64(10) {
		marks, balances := transfers(rand.New(rand.NewPCG(seed, 0)))
		for until := range uint64(400) {
			left := track(t, NewTracker(startMS+until, nil, nil), until+seed%2*50, marks...)
			require.Equal(t, left, track(t, awaitingRepeats(until), until+seed%2*50, marks...))
			restored, kept := map[string]int{}, 0
			for _, m := range marks {
				if m.step == feed.RolledForward && m.ms <= until && !left.IDs[m.id] {
					restored[m.record] = balances[m]
					kept++
				}
			}
			sum := 0
			for _, balance := range restored {
				sum += balance
			}
			require.Zero(t, sum, "seed %d, moment %d", seed, until)
			require.True(t, until < 300 || kept > 40, "only the last transactions are left out")
		}
	}
}
