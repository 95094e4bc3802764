package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// pages archives a change at each version of the ranges (from, to], with half the version as its time.
func (p *place) pages(s Series, h Head, ranges ...[2]uint64) {
	for _, r := range ranges {
		var page []byte
		for v := r[0] + 1; v <= r[1]; v++ {
			page = (&feed.Change{Kind: feed.Remove, Key: []byte("key"), TimeMS: v / 2}).AppendTo(page, v)
		}
		require.NoError(p, s.Append(p.ctx, p, r[0], r[1], page))
		h.Page = r[1]
	}
	require.NoError(p, s.SetHead(p.ctx, p, h))
}

func (p *place) versions(after, untilMS uint64) (all []uint64, err error) {
	s := Shard{Slots: key.AllSlots, At: feed.Position{History: series.History, Version: after}}
	err = s.Changes(p.ctx, p, series.Table, s.At, untilMS, func(v uint64, _ []byte) error {
		all = append(all, v)
		return nil
	})
	return all, err
}

// Two leaders may write pages that overlap, and entries of one millisecond may lie in two pages.
func TestEachChangeIsReplayedOnce(t *testing.T) {
	p := newPlace(t)
	p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100}, [][2]uint64{{0, 2}, {0, 4}, {2, 3}, {3, 8}, {4, 6}, {8, 9}}...)
	for after := range uint64(10) {
		for untilMS := range uint64(6) {
			var want []uint64
			for v := after + 1; v <= 9 && v/2 <= untilMS; v++ {
				want = append(want, v)
			}
			got, err := p.versions(after, untilMS)
			require.NoError(t, err)
			require.Equal(t, want, got, "after %d until %d", after, untilMS)
		}
	}
}

func TestMissingPageAtEitherEnd(t *testing.T) {
	for _, name := range []string{pageName(0, 2), pageName(2, 4)} {
		p := newPlace(t)
		p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100}, [][2]uint64{{0, 2}, {2, 4}}...)
		require.NoError(t, p.Remove(p.ctx, series.dir()+name))
		_, err := p.versions(0, 50)
		require.ErrorIs(t, err, ErrNotArchived)
		require.ErrorContains(t, err, name)
	}
}

func TestChangesOfOthersAreNotReplayed(t *testing.T) {
	p := newPlace(t)
	for _, other := range []Series{{Table: series.Table, History: series.History + 1}, {Table: series.Table << 4, History: series.History}} {
		p.pages(other, Head{Slots: key.AllSlots, UntilMS: 100}, [2]uint64{0, 2})
	}
	_, err := p.versions(0, 50)
	require.ErrorIs(t, err, ErrNotArchived)
}

// The folder of shard 16 is listed before that of shard 2.
func TestParentsAreReplayedBeforeTheirChildren(t *testing.T) {
	p := newPlace(t)
	p.pages(series, Head{Slots: key.Slots{To: 10}, UntilMS: 100}, [2]uint64{0, 1})
	p.pages(Series{series.Table, 2, series.History}, Head{Slots: key.Slots{From: 10, To: 20}, From: 1, UntilMS: 60}, [2]uint64{1, 2})
	p.pages(Series{series.Table, 16, series.History}, Head{Slots: key.Slots{From: 20, To: key.SlotCount}, From: 2, UntilMS: 100}, [2]uint64{2, 3})
	got, err := p.versions(0, 59)
	require.NoError(t, err)
	require.Equal(t, []uint64{1, 2, 3}, got)
	_, err = p.versions(0, 60)
	require.ErrorIs(t, err, ErrNotArchived, "the slowest has not got there")
}

// Shards that share a history count their versions apart after a split, and are backed up at different ones.
func TestChangesStayForTheEarliestShardOfAnyBackup(t *testing.T) {
	p := newPlace(t)
	former, purged := Series{series.Table, 0, series.History + 1}, Series{series.Table + 1, 0, series.History}
	for _, s := range []Series{series, former, purged} {
		p.pages(s, Head{Slots: key.AllSlots, UntilMS: 100}, [][2]uint64{{0, 2}, {2, 3}, {3, 4}}...)
	}
	at := func(version uint64) Shard { return Shard{At: feed.Position{History: series.History, Version: version}} }
	require.NoError(t, removeChanges(p.ctx, p, []*Manifest{
		{Tables: []Table{{Number: series.Table, Shards: []Shard{at(9), at(2)}}}},
		{Tables: []Table{{Number: series.Table, Shards: []Shard{at(4)}}}},
	}, time.Now().Add(2*garbageAge)))
	got, err := p.versions(2, 50)
	require.NoError(t, err)
	require.Equal(t, []uint64{3, 4}, got)
	for s, pages := range map[Series]int{series: 2, former: 0, purged: 0} {
		left, err := p.List(p.ctx, s.dir())
		require.NoError(t, err)
		require.Len(t, left, pages+1, "the head stays, so that the gap is noticed")
	}
}

// Foreign names are passed over, which must not hide a page that has lost its name.
func TestRenamedPageLeavesAGap(t *testing.T) {
	p, objects := inMemory(t)
	m := archivedBackup(p)
	name := series.dir() + pageName(20, 30)
	objects[series.dir()+"x"] = objects[name]
	delete(objects, name)
	err := replay(p, m, 99)
	require.True(t, IsGap(err), err)
}

// These objects pass their checksums, as those of a faulty writer would. A restore must name them,
// and not go on without the changes that they stand for.
func TestSenselessArchiveIsDamage(t *testing.T) {
	for _, tc := range []struct{ what, name, content string }{
		{"head that is no JSON", series.dir() + headName, "{"},
		{"head without slots", series.dir() + headName, `{"UntilMS":100}`},
		{"series without numbers", "changes/5/x/" + headName, "{}"},
		{"page cut within a batch", series.dir() + pageName(20, 30), "\x1e\x7f"},
	} {
		t.Run(tc.what, func(t *testing.T) {
			p, _ := inMemory(t)
			m := archivedBackup(p)
			require.NoError(t, putSummed(p.ctx, p, tc.name, []byte(tc.content)))

			err := replay(p, m, 99)
			require.ErrorIs(t, err, ErrDamaged)
			require.ErrorContains(t, err, tc.name)
		})
	}
}

// If the engine cannot take a change, the restore must fail and not leave a hole.
func TestReplayEndsWithTheFirstErrorOfItsVisitor(t *testing.T) {
	p, _ := inMemory(t)
	p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100}, [2]uint64{0, 2}, [2]uint64{2, 4})
	s := Shard{Slots: key.AllSlots, At: feed.Position{History: series.History}}
	for failAt := uint64(1); failAt <= 4; failAt++ {
		var last uint64
		err := s.Changes(p.ctx, p, series.Table, s.At, 50, func(version uint64, _ []byte) error {
			if last = version; version == failAt {
				return errAway
			}
			return nil
		})
		require.ErrorIs(t, err, errAway)
		require.Equal(t, failAt, last)
	}
}

// A head without a time vouches for nothing. One less than its zero would be the end of all time.
func TestSeriesThatHasJustBegunReachesNowhere(t *testing.T) {
	p, _ := inMemory(t)
	p.pages(series, Head{Slots: key.AllSlots})
	_, err := p.versions(0, 1)
	require.ErrorIs(t, err, ErrNotArchived)
}
