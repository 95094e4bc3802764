package wal

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/seed"
)

const testEraseAfter = time.Hour

// erasingLog is a log whose clock, keeper and mover are driven by a test.
type erasingLog struct {
	*Store
	t    *testing.T
	disk *memDisk
	time time.Time
}

func openErasing(t *testing.T) *erasingLog {
	l := &erasingLog{t: t, disk: newMemDisk(), time: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	l.restart()
	return l
}

// restart opens the files as a killed process has left them.
func (l *erasingLog) restart() {
	l.disk = l.disk.clone()
	var err error
	l.Store, err = newStore(Options{
		Dir: "test", disk: l.disk, maxSegment: smallSegment, EraseAfter: testEraseAfter,
		now: func() time.Time { return l.time },
	}, false)
	require.NoError(l.t, err)
	require.NoError(l.t, l.open())
}

func (l *erasingLog) pass(d time.Duration) {
	const step = 20 * time.Second
	for end := l.time.Add(d); l.time.Before(end); l.time = l.time.Add(step) {
		require.NoError(l.t, l.attest())
		require.NoError(l.t, l.tidy())
		require.True(l.t, l.moveAll())
	}
}

func markerOf(shard, index uint64) []byte {
	return fmt.Appendf(nil, "<entry %d of shard %d>", index, shard)
}

func (l *erasingLog) put(shard, index uint64, padding int) {
	u := putOf(shard, index, 1, 0)
	u.EntriesToSave[0].Cmd = append(markerOf(shard, index), make([]byte, padding)...)
	save(l.t, l.Store, u)
}

// shows reports whether an entry can be found in any file.
func (l *erasingLog) shows(shard, index uint64) bool {
	for name := range l.disk.names {
		content, err := l.disk.ReadFile(name)
		require.NoError(l.t, err)
		if bytes.Contains(content, markerOf(shard, index)) {
			return true
		}
	}
	return false
}

func TestIdleLogErasesTruncatedEntriesAndThenRests(t *testing.T) {
	l := openErasing(t)
	l.put(1, 1, 0)
	l.put(2, 1, 0)
	l.pass(2 * testEraseAfter)
	require.EqualValues(t, 1, l.cur.seq, "nothing has to be erased")

	require.NoError(t, l.RemoveEntriesTo(1, 2, 1))
	require.True(t, l.shows(1, 1))
	l.pass(testEraseAfter * 5 / 4)
	require.False(t, l.shows(1, 1))
	entriesOf(t, l.Store, 2, 1, 1)

	written := l.Stats().WrittenBytes
	l.pass(3 * testEraseAfter)
	require.Equal(t, written, l.Stats().WrittenBytes)
}

func TestBusyLogMovesNothingAndReusesItsFiles(t *testing.T) {
	l := openErasing(t)
	var reused, segments int
	for index := uint64(1); index <= 1000; index++ { // for more than five periods
		seq := l.cur.seq
		l.put(1, index, 5000)
		if l.cur.seq != seq {
			segments++
			if l.cur.staleMS != 0 {
				reused++
			}
		}
		require.NoError(t, l.RemoveEntriesTo(1, 2, index-min(index, 10)))
		l.pass(time.Second)
		require.Nil(t, l.overdueVictim())
		require.False(t, l.cur.overdue)
	}
	require.Greater(t, reused, segments/2)
}

// Bursts fill segments and spares, pauses leave them half used, and one shard never truncates its log.
func TestNoFileKeepsAnEntryBeyondItsTime(t *testing.T) {
	r := seed.Rand(t)
	l := openErasing(t)
	type entry struct{ shard, index uint64 }
	var first, last [4]uint64
	removedAt := map[entry]time.Time{}
	for range 60 {
		shard := r.Uint64N(4)
		for range r.IntN(1+12*int(shard)) + 1 {
			last[shard]++
			l.put(shard+1, last[shard], r.IntN(4000))
		}
		for upTo := last[shard] - r.Uint64N(2); shard > 0 && first[shard] < upTo; {
			first[shard]++
			removedAt[entry{shard + 1, first[shard]}] = l.time
		}
		require.NoError(t, makeRoom(l.Store, proto.Update{}))
		require.NoError(t, l.RemoveEntriesTo(shard+1, 2, first[shard]))
		l.pass(time.Second + time.Duration(r.Int64N(int64(testEraseAfter>>r.IntN(6)))))
		if r.IntN(5) == 0 {
			l.restart()
		}
		for e, at := range removedAt {
			if l.time.Sub(at) > testEraseAfter*5/4 {
				require.False(t, l.shows(e.shard, e.index), "%+v", e)
				delete(removedAt, e)
			}
		}
	}
	for shard := range first {
		if first[shard] < last[shard] {
			entriesOf(t, l.Store, uint64(shard+1), first[shard]+1, last[shard])
		}
	}
}
