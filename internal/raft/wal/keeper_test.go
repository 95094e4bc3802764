package wal

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

const smallSegment = 64 << 10

// openUnkept opens a log without keeper and mover: tests do what they do, and decide
// when.
func openUnkept(t *testing.T, d *memDisk) *Store {
	t.Helper()
	s, err := newStore(Options{Dir: "test", disk: d, maxSegment: smallSegment}, false)
	require.NoError(t, err)
	require.NoError(t, s.open())
	return s
}

// putOf is an update with entries [first, first+count) of a replica.
func putOf(shard, first uint64, count, size int) proto.Update {
	u := put(first, size)
	u.ShardID = shard
	for i := 1; i < count; i++ {
		u.EntriesToSave = append(u.EntriesToSave, put(first+uint64(i), size).EntriesToSave...)
	}
	return u
}

// makeRoom does what the keeper does when u waits for room.
func makeRoom(s *Store, u proto.Update) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.roomAndRelock(updateBound(&u), func() error {
		s.mu.Unlock()
		defer s.mu.Lock()
		return s.prepare()
	})
}

func save(t *testing.T, s *Store, u proto.Update) {
	t.Helper()
	require.NoError(t, makeRoom(s, u))
	require.NoError(t, s.SaveRaftState([]proto.Update{u}))
}

func remove(t *testing.T, s *Store, shard uint64) {
	t.Helper()
	require.NoError(t, makeRoom(s, proto.Update{}))
	require.NoError(t, s.RemoveNodeData(shard, 2))
}

// nextSegment fills the segment in use with what is not needed any more.
func nextSegment(t *testing.T, s *Store) {
	t.Helper()
	for seq := s.cur.seq; s.cur.seq == seq; {
		save(t, s, putOf(99, 1, 1, 1000))
		remove(t, s, 99)
	}
}

// entriesOf requires that the log of a replica is entries [first, last], all readable.
func entriesOf(t *testing.T, s *Store, shard, first, last uint64) {
	t.Helper()
	require.NoError(t, s.verifyLive())
	ents, err := s.Entries(shard, 2, first, last+100, 1<<40)
	require.NoError(t, err)
	require.Len(t, ents, int(last+1-first))
	require.Equal(t, first, ents[0].Index)
}

func listed(s *Store, seq uint64) *segment {
	i := slices.IndexFunc(s.segs, func(g *segment) bool { return g.seq == seq })
	if i < 0 {
		return nil
	}
	return s.segs[i]
}

// The index holds no page that nobody needs, whatever is cut where: its segment
// would be kept for ever, and the keeper busy with emptying it.
func TestPagesAreNeeded(t *testing.T) {
	for name, cut := range map[string]func(r *replica, to location){
		"compacted":                      func(r *replica, _ location) { r.compact(12) },
		"truncated where it begins":      func(r *replica, _ location) { r.compact(12); r.truncate(13) },
		"moved":                          func(r *replica, to location) { r.compact(12); r.move(13, 8, to) },
		"moved, as read after a restart": func(r *replica, to location) { r.move(5, 16, to); r.compact(12); r.move(13, 8, to) },
		"moved one by one": func(r *replica, to location) {
			r.compact(12)
			for i := range uint64(8) {
				r.move(13+i, 1, to)
			}
		},
		"moved with what nobody needs": func(r *replica, to location) { r.compact(12); r.move(5, 16, to) },
		"the first part moved":         func(r *replica, to location) { r.compact(12); r.move(13, 3, to) },
		"the last part gone":           func(r *replica, _ location) { r.compact(12); r.truncate(15) },
	} {
		t.Run(name, func(t *testing.T) {
			old, now := &segment{seq: 1}, &segment{seq: 2}
			s := &Store{segs: []*segment{old, now}, replicas: map[proto.ID]*replica{}}
			r := s.replicaLocked(key(1, 2))
			r.append(1, 20, location{seg: old, off: headerLen, bytes: 2000}) // one item
			cut(r, location{seg: now, off: headerLen, bytes: 800})
			require.NoError(t, s.verifyLive())
		})
	}
}

// A crash comes after entries were moved and before their segment is given up. The
// log that is found goes on as if nothing had been.
func TestCrashAfterMove(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(1, 1, 20, 100))
	require.NoError(t, s.RemoveEntriesTo(1, 2, 12))
	nextSegment(t, s)
	require.Positive(t, listed(s, 1).live)
	require.NoError(t, s.empty(listed(s, 1)))
	require.NoError(t, s.Sync())
	crashed := d.clone()
	require.NoError(t, s.Close())

	s = openUnkept(t, crashed)
	entriesOf(t, s, 1, 13, 20)
	require.Zero(t, listed(s, 1).live)
	require.NoError(t, s.tidy())
	require.Nil(t, listed(s, 1))
	entriesOf(t, s, 1, 13, 20)
	require.NoError(t, s.Close())
}

// A replica was truncated, removed and made again; its new entries are where the
// segment that said so was. What the first life was truncated to means nothing.
func TestMadeAgainAfterTruncation(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(5, 1, 1, 100)) // needs the first segment
	save(t, s, putOf(6, 1, 40, 100))
	require.NoError(t, s.RemoveEntriesTo(6, 2, 30))
	save(t, s, putOf(5, 2, 1, 100)) // says so, too
	nextSegment(t, s)
	remove(t, s, 6)
	save(t, s, putOf(6, 1, 20, 100))
	second := s.cur
	nextSegment(t, s)
	require.NoError(t, s.empty(second))
	require.NoError(t, s.free())
	require.NotNil(t, listed(s, 1))
	require.Nil(t, listed(s, second.seq))
	entriesOf(t, s, 6, 1, 20)
	require.NoError(t, s.Close())

	s = openUnkept(t, d)
	entriesOf(t, s, 6, 1, 20)
	require.NoError(t, s.Close())
}

// Of a full disk the log needs no more than what a truncation gives back.
func TestFullDiskRecoversByTruncation(t *testing.T) {
	d := newMemDisk()
	s, err := Open(Options{Dir: "test", disk: d, maxSegment: smallSegment})
	require.NoError(t, err)
	const old = 300
	for i := range uint64(old) {
		require.NoError(t, s.SaveRaftState([]proto.Update{putOf(1, i+1, 1, 1000)}))
	}
	d.mu.Lock()
	d.space = 0
	d.mu.Unlock()
	done := make(chan error, 1)
	go func() {
		for i := range uint64(1000) {
			if err := s.SaveRaftState([]proto.Update{putOf(2, i+1, 1, 30)}); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	require.Eventually(t, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.want > 0
	}, time.Minute, time.Millisecond)
	require.Empty(t, done)
	require.NoError(t, s.RemoveEntriesTo(1, 2, old))
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		require.Fail(t, "the log still waits for space")
	}
	require.NoError(t, s.Close())
}

// When nothing more can be saved, it can still be said that entries of any number of
// replicas are not needed: only then their segments may go.
func TestFullSegmentTakesTruncations(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	const idle = 20
	for i := range uint64(idle) {
		save(t, s, putOf(i+1, 1, 1, 100))
	}
	nextSegment(t, s)
	require.NoError(t, s.prepare())
	nextSegment(t, s)
	d.space = 0
	u := putOf(50, 1, 1, 0)
	for ; makeRoom(s, u) == nil; u = putOf(50, u.EntriesToSave[0].Index+1, 1, 0) {
		require.NoError(t, s.SaveRaftState([]proto.Update{u}))
	}
	for i := range uint64(idle) {
		require.NoError(t, s.RemoveEntriesTo(i+1, 2, 1))
	}
	require.NoError(t, s.free())
	require.Nil(t, listed(s, 1))
	require.NoError(t, s.Close())
}

// Where there is no room for a segment of the usual size, a small one will do.
func TestLittleSpaceIsUsed(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	for s.cur.size < smallSegment {
		nextSegment(t, s)
	}
	require.NoError(t, s.tidy())
	d.space = smallSegment / 2
	s.next, s.want = nil, 1
	require.NoError(t, s.prepare())
	require.Less(t, s.next.size, int64(smallSegment/2))
	require.NoError(t, s.Close())
}

// Files of segments that are given up go, even if the disk refuses that for a time.
func TestFreedFilesAreNotForgotten(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(1, 1, 1, 100))
	nextSegment(t, s)
	require.NoError(t, s.RemoveEntriesTo(1, 2, 1))
	d.replace = errDisk
	require.ErrorIs(t, s.tidy(), errDisk)
	require.ErrorIs(t, s.tidy(), errDisk)
	d.replace = nil
	require.NoError(t, s.tidy())
	names, err := d.List()
	require.NoError(t, err)
	for _, n := range names {
		seq, ok := parseName(n)
		require.True(t, !ok || s.lists(seq), "%s is not needed", n)
	}
	require.NoError(t, s.Close())
}

// An old entry that cannot be read keeps its segment, and no other.
func TestUnreadableEntryKeepsOneSegment(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	const idle, bad = 16, 8
	for i := range uint64(idle) { // each keeps a segment
		size := 100
		if i == bad {
			size = 10 // the first to be emptied
		}
		save(t, s, putOf(i, 1, 1, size))
		nextSegment(t, s)
	}
	at := s.replicas[key(bad, 2)].pages[0]
	d.names[segmentName(at.seg.seq)].now[int64(at.offs[0])*8+itemLen+10] ^= 1
	require.ErrorIs(t, s.empty(at.seg), errUnreadable)
	s.moveAll()
	require.NoError(t, s.tidy())
	require.LessOrEqual(t, len(s.segs), deadSegments+4)
	for i := range uint64(idle) {
		if i != bad {
			entriesOf(t, s, i, 1, 1)
		}
	}
	require.NoError(t, s.RemoveEntriesTo(bad, 2, 1))
	require.NoError(t, s.tidy())
	require.NotContains(t, s.segs, at.seg, "its entry was truncated")
	require.NoError(t, s.Close())
}

// Entries that are truncated or replaced while they are to be moved stay so.
func TestMoveOfWhatChanges(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(1, 1, 20, 100))
	old := s.cur
	nextSegment(t, s)
	spans := s.spans(old)
	require.Equal(t, []span{{key(1, 2), 1, 21}}, spans)

	require.NoError(t, s.RemoveEntriesTo(1, 2, 5))
	u := putOf(1, 15, 2, 30)
	u.EntriesToSave[0].Term, u.EntriesToSave[1].Term = 4, 4
	save(t, s, u)
	for sp := spans[0]; sp.first < sp.next; {
		next, err := s.move(old, sp)
		require.NoError(t, err)
		require.Greater(t, next, sp.first)
		sp.first = next
	}
	require.Zero(t, old.live)
	entriesOf(t, s, 1, 6, 16)
	require.NoError(t, s.Close())
	s = openUnkept(t, d)
	entriesOf(t, s, 1, 6, 16)
	ents, err := s.Entries(1, 2, 14, 17, 1<<20)
	require.NoError(t, err)
	require.Equal(t, []uint64{3, 4, 4}, []uint64{ents[0].Term, ents[1].Term, ents[2].Term})
	require.NoError(t, s.Close())
}

// A disk that does not give an old entry back holds up its moving, and nothing else.
func TestWritersPassAStuckMover(t *testing.T) {
	d := newMemDisk()
	s, err := Open(Options{Dir: "test", disk: d, maxSegment: smallSegment})
	require.NoError(t, err)
	require.NoError(t, s.SaveRaftState([]proto.Update{putOf(1, 1, 1, 100)}))
	s.mu.Lock()
	old := s.cur
	s.mu.Unlock()
	hold := make(chan struct{})
	old.file.(*memFile).hold = hold
	moved := make(chan error, 1)
	for i := range uint64(1000) {
		require.NoError(t, s.SaveRaftState([]proto.Update{putOf(2, i+1, 1, 1000)}))
		if i == 500 {
			go func() { moved <- s.empty(old) }()
		}
	}
	require.Empty(t, moved)
	close(hold)
	require.NoError(t, <-moved)
	require.NoError(t, s.Close())
}

// Writers should find the next segment ready, but an idle log should not reserve one.
func TestNextSegmentIsPreparedAtHalf(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	third := int(s.cur.room() / 3)
	for i, segments := range []uint64{1, 2} {
		save(t, s, putOf(1, uint64(i+1), 1, third))
		require.NoError(t, errors.Join(s.tidy(), s.tidy()))
		require.Equal(t, segments, s.Stats().Segments)
		require.EqualValues(t, 1, s.cur.seq)
	}
}

// A checkpoint grows with the replicas, and may outgrow the segment that was prepared for it.
func TestPreparedSegmentThatIsTooSmallIsReplaced(t *testing.T) {
	d := newMemDisk()
	s, err := openTiny(d)
	require.NoError(t, err)
	const replicas = 60
	replaced := false
	for shard := range uint64(replicas) {
		prepared := s.next
		save(t, s, putOf(shard+1, 1, 1, 10))
		replaced = replaced || prepared != nil && prepared != s.next && listed(s, prepared.seq) != prepared
		require.NoError(t, s.tidy())
	}
	require.True(t, replaced)
	s = afterPowerFailure(t, d)
	for shard := range uint64(replicas) {
		entriesOf(t, s, shard+1, 1, 1)
	}
}

func TestLargeBuffersGoAfterAQuietTick(t *testing.T) {
	large := make([]byte, 0, maxIdleBuffer+1)
	s := &Store{idle: large, buf: large[:8], bursts: true}
	s.trim()
	require.NotZero(t, cap(s.idle), "it was needed a moment ago")
	s.trim()
	require.Zero(t, cap(s.idle))
	require.Len(t, s.buf, 8, "records that are not written yet must stay")
	s.buf = large
	s.trim()
	require.Zero(t, cap(s.buf))
}

// The keeper tries every second. The operator is warned before any writer has to wait, but less often.
func TestFullDiskIsReportedAtIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, lines := logtest.NewNullLogger()
		d := newMemDisk()
		d.space = 2 * headerLen // the first segment
		s, err := Open(Options{disk: d, maxSegment: smallSegment, Log: logrus.NewEntry(log)})
		require.NoError(t, err)
		defer s.Close()
		save(t, s, putOf(1, 1, 1, 2500))

		time.Sleep(warnEvery * 5 / 2)
		synctest.Wait()

		require.Len(t, lines.AllEntries(), 3)
		require.ErrorIs(t, lines.LastEntry().Data[logrus.ErrorKey].(error), syscall.ENOSPC)
	})
}
