package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

var series = Series{Table: 5, History: 7}

// archivedBackup has three pages behind it, with changes at the versions and times 20, 30 and 40.
func archivedBackup(p *place) *Manifest {
	for v := uint64(20); v <= 40; v += 10 {
		var w feed.Writer
		w.Reset(v)
		w.Put([]byte("key"), []byte("100"), 0, false)
		require.NoError(p, series.Append(p.ctx, p, v-10, v, feed.AppendBatch(nil, v, w.Bytes())))
	}
	require.NoError(p, series.SetHead(p.ctx, p, Head{Slots: key.AllSlots, Begin: 10, Page: 40, Version: 40, UntilMS: 100}))
	return p.backup("20261217-030000-b", "p", feed.Position{History: 7, Version: 15})
}

func replay(p *place, m *Manifest, untilMS uint64) error {
	s := &m.Tables[0].Shards[0]
	return s.Changes(p.ctx, p, series.Table, s.At, untilMS, func(uint64, []byte) error { return nil })
}

func TestDamagedArchiveIsRefusedByName(t *testing.T) {
	p := newPlace(t)
	m := archivedBackup(p)
	foreign, err := readAll(p.ctx, p, series.dir()+pageName(10, 20))
	require.NoError(t, err)
	for _, name := range []string{series.dir() + pageName(20, 30), series.dir() + headName} {
		sound, err := readAll(p.ctx, p, name)
		require.NoError(t, err)
		for _, content := range [][]byte{bytes.Replace(sound, []byte("100"), []byte("900"), 1), nil, foreign} {
			require.NoError(t, os.WriteFile(filepath.Join(p.dir, name), content, 0o600))
			for _, err := range []error{replay(p, m, 99), m.Verify(p.ctx, p, nil, nil)} {
				require.ErrorContains(t, err, name)
				require.True(t, TellsOfDamage(err.Error()))
			}
		}
		require.NoError(t, os.WriteFile(filepath.Join(p.dir, name), sound, 0o600))
		require.NoError(t, m.Verify(p.ctx, p, nil, nil))
	}
	require.NoError(t, p.backup("older", "p", feed.Position{History: 7, Version: 3}).Verify(p.ctx, p, nil, nil))
}

func TestReachEndsAtAGap(t *testing.T) {
	p := newPlace(t)
	m := archivedBackup(p)
	r, err := m.Tables[0].Reach(p.ctx, p)
	require.NoError(t, err)
	require.Equal(t, plan.Reach{UntilMS: 99}, r)

	missing := series.dir() + pageName(20, 30)
	require.NoError(t, p.Remove(p.ctx, missing))
	r, err = m.Tables[0].Reach(p.ctx, p)
	require.NoError(t, err)
	require.EqualValues(t, 19, r.UntilMS, "the missing page may begin in the same millisecond")
	require.Contains(t, r.Gap, missing)
	require.NoError(t, replay(p, m, 19))
	require.ErrorContains(t, m.Verify(p.ctx, p, nil, nil), missing)
}

// Without a gap, a restore to the latest moment would succeed and lack everything since the recovery.
func TestReachTellsOfARecovery(t *testing.T) {
	p := newPlace(t)
	before := archivedBackup(p)
	recovered := Series{Table: series.Table, History: 8}
	require.NoError(t, recovered.SetHead(p.ctx, p, Head{Slots: key.AllSlots, Begin: 50, Page: 50, Version: 50, UntilMS: 200}))
	r, err := before.Tables[0].Reach(p.ctx, p)
	require.NoError(t, err)
	require.EqualValues(t, 99, r.UntilMS)
	require.Contains(t, r.Gap, "shard 0 was recovered")

	after := p.backup("after", "p", feed.Position{History: 8, Version: 50})
	r, err = after.Tables[0].Reach(p.ctx, p)
	require.NoError(t, err)
	require.Equal(t, plan.Reach{UntilMS: 199}, r)
}

func TestLossesOfShardsAreMerged(t *testing.T) {
	var a, b archived
	first, drop, again := plan.Loss{UnixMS: 100, What: "clear"}, plan.Loss{UnixMS: 150, What: "drop"}, plan.Loss{UnixMS: 60_000, What: "clear"}
	a.Losses, b.Losses = []plan.Loss{{UnixMS: 200, What: "clear"}, again}, []plan.Loss{first, drop}
	require.Equal(t, []plan.Loss{first, drop, again}, lossesOf([]archived{a, b}))
	for range maxLosses - 1 {
		a.Note(drop)
	}
	require.Equal(t, again, a.Losses[0], "the oldest has made room")
}

func TestLossesBeyondTheReachAreNotAdvised(t *testing.T) {
	p := newPlace(t)
	m := archivedBackup(p)
	losses := []plan.Loss{{UnixMS: 100, What: "clear"}, {UnixMS: 101, What: "drop"}}
	require.NoError(t, series.SetHead(p.ctx, p, Head{Slots: key.AllSlots, Begin: 10, Page: 40, Version: 40, UntilMS: 100, Losses: losses}))
	r, err := m.Tables[0].Reach(p.ctx, p)
	require.NoError(t, err)
	require.Equal(t, plan.Reach{UntilMS: 99, Losses: losses[:1]}, r)
}

// After a shard was formed anew its changes continue no earlier backup. What becomes of them is no
// fault of that backup.
func TestVerifyIgnoresOtherHistories(t *testing.T) {
	p, _ := inMemory(t)
	m := archivedBackup(p)
	later := Series{Table: series.Table, History: series.History + 1}
	p.pages(later, Head{Slots: key.AllSlots, UntilMS: 100}, [2]uint64{50, 52})

	require.NoError(t, m.Verify(p.ctx, p, nil, nil))
}

// The advice is to restore to just before a loss. A command that is repeated every few seconds must
// not be merged into one loss for ever.
func TestWindowOfALossCountsFromItsFirstShard(t *testing.T) {
	var a archived
	for _, ms := range []int64{0, sameLossMS - 1, sameLossMS, sameLossMS + 1} {
		a.Note(plan.Loss{UnixMS: ms, What: "clear"})
	}
	require.Equal(t, []plan.Loss{{What: "clear"}, {UnixMS: sameLossMS, What: "clear"}}, lossesOf([]archived{a}))
}
