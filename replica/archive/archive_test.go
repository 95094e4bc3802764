package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

const history = 7

// shardOf is a shard whose clock is its version.
type shardOf struct {
	mu      sync.Mutex
	slots   key.Slots
	cut     uint64
	from    uint64 // first version whose changes are kept
	now     uint64
	changed []uint64
}

func (s *shardOf) write(version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now, s.changed = version, append(s.changed, version)
}

func (s *shardOf) forget(below uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from, s.changed = below, slices.DeleteFunc(s.changed, func(v uint64) bool { return v < below })
}

func (s *shardOf) ArchivedChangesAfter(at feed.Position, _ int) (shard.Changes, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.Version+1 < s.from {
		return shard.Changes{}, kv.ErrOutdated
	}
	out := shard.Changes{At: feed.Position{History: history, Version: s.now}, UntilMS: s.now + 1}
	for _, v := range s.changed {
		if v > at.Version {
			out.Page = feed.AppendBatch(out.Page, v, batchAt(v))
		}
	}
	return out, nil
}

func batchAt(version uint64) []byte {
	var w feed.Writer
	w.Reset(version)
	w.Put([]byte{0, 0, 0, 1, 'k'}, nil, 0, false)
	w.End()
	return w.Bytes()
}

func (s *shardOf) ChangesBegin() (uint64, feed.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cut, feed.Position{History: history, Version: max(s.cut, s.from-min(s.from, 1))}
}

func (s *shardOf) PushClock(done func(error)) {
	s.mu.Lock()
	s.now++
	s.mu.Unlock()
	done(nil)
}

func (s *shardOf) ReadBarrier(done func(error)) { done(nil) }

func (s *shardOf) Slots() key.Slots { return s.slots }

// archived runs inside of a bubble whose time is not that of the world.
func archived(t *testing.T, run func(r *Runner, open func(string) (store.Store, error))) {
	dir, err := os.MkdirTemp("", "")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	log := logrus.New()
	log.SetOutput(io.Discard)
	open := func(url string) (store.Store, error) {
		if url == "broken" {
			return nil, errors.New("no such place")
		}
		return store.Options{Dir: dir}.Open(url)
	}
	at, err := open("file:x")
	require.NoError(t, err)
	require.NoError(t, backup.Claim(t.Context(), at, "arion 1"))
	_ = t.Context().Done() // run uses this context, whose channel must not be made within the bubble
	synctest.Test(t, func(t *testing.T) {
		s := jobs.New(jobs.Options{})
		defer s.Close()
		r := New(s, open, logrus.NewEntry(log))
		run(r, open)
	})
}

// pass lets time go by, and the runner finish what it does at the end of it.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func versions(t *testing.T, at store.Store, s backup.Shard, after, until uint64) ([]uint64, error) {
	t.Helper()
	s.At = feed.Position{History: history, Version: after}
	var all []uint64
	err := s.Changes(t.Context(), at, 5, s.At, until, func(v uint64, _ []byte) error {
		all = append(all, v)
		return nil
	})
	return all, err
}

var whole = key.Slots{To: key.SlotCount}

// TestIdleTable: versions go on while nothing changes, and what follows has to join.
func TestIdleTable(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		s := &shardOf{slots: whole, from: 1}
		s.write(10)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: s}})
		pass(10 * every)
		s.write(50)
		pass(2 * every)
		s.write(60)
		pass(2 * every)
		at, err := open("file:x")
		require.NoError(t, err)
		got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 55)
		require.NoError(t, err)
		require.Equal(t, []uint64{10, 50}, got)
		require.Greater(t, r.Oldest(), uint64(60))
		until, err := (&backup.Table{Number: 5, Shards: []backup.Shard{{Slots: whole, At: feed.Position{History: history}}}}).Reach(t.Context(), at)
		require.NoError(t, err)
		got, err = versions(t, at, backup.Shard{Slots: whole}, 10, uint64(until.UntilMS))
		require.NoError(t, err)
		require.Equal(t, []uint64{50, 60}, got)
		_, err = versions(t, at, backup.Shard{Slots: whole}, 10, uint64(until.UntilMS)+1)
		require.ErrorIs(t, err, backup.ErrNotArchived, "others may be written in the same millisecond")
	})
}

// TestLostChanges: what was deleted before it was archived is noticed, on both sides of the gap.
func TestLostChanges(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		s := &shardOf{slots: whole, from: 1}
		s.write(10)
		s.write(12)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: s}})
		pass(every)
		r.Tick(nil) // another one leads, and does not get to it
		require.Zero(t, r.Oldest())
		synctest.Wait()
		s.write(100)
		s.write(200)
		s.forget(150)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: s}})
		pass(2 * every)
		at, err := open("file:x")
		require.NoError(t, err)
		got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 11)
		require.NoError(t, err, "what lies before is there")
		require.Equal(t, []uint64{10}, got)
		_, err = versions(t, at, backup.Shard{Slots: whole}, 0, 200)
		require.ErrorIs(t, err, backup.ErrNotArchived)
		got, err = versions(t, at, backup.Shard{Slots: whole}, 160, 200)
		require.NoError(t, err)
		require.Equal(t, []uint64{200}, got)
	})
}

// TestSplitShard: the changes of both are needed for a restore from a backup before the split.
func TestSplitShard(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		lower, upper := key.Slots{To: 100}, key.Slots{From: 100, To: key.SlotCount}
		parent := &shardOf{slots: lower, from: 1}
		parent.write(10)
		parent.write(20)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: parent}})
		pass(2 * every)
		at, err := open("file:x")
		require.NoError(t, err)
		_, err = versions(t, at, backup.Shard{Slots: whole}, 0, 10)
		require.ErrorIs(t, err, backup.ErrNotArchived, "the other one has not archived anything")

		child := &shardOf{slots: upper, from: 1, cut: 15}
		child.write(17)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: parent}, {Table: 5, Shard: 1, URL: "file:x", Source: child}, {Table: 6, URL: "broken", Source: child}})
		pass(2 * every)
		got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 17)
		require.NoError(t, err)
		require.Equal(t, []uint64{10, 17}, got)
		got, err = versions(t, at, backup.Shard{Number: 1, Slots: upper}, 16, 17)
		require.NoError(t, err)
		require.Equal(t, []uint64{17}, got, "its parent's changes do not concern it")
	})
}

// TestDroppedTable: its last writes are archived, and then the shard is left alone.
func TestDroppedTable(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		s := &shardOf{slots: whole, from: 1}
		s.write(10)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: s, Dropped: true}})
		pass(every)
		s.write(uint64(2 * afterDrop.Milliseconds()))
		pass(2 * every)
		at, err := open("file:x")
		require.NoError(t, err)
		head, err := backup.Series{Table: 5, History: history}.Head(t.Context(), at)
		require.NoError(t, err)
		require.Len(t, head.Losses, 1)
		got, err := versions(t, at, backup.Shard{Slots: whole}, 0, head.DroppedMS-1)
		require.NoError(t, err)
		require.Equal(t, []uint64{10}, got)
		pass(10 * every)
		require.Equal(t, head.Version, s.now)
		require.Zero(t, r.Oldest(), "no alert says that it is behind")
	})
}

// unreliable fails one put. With lands it is only the answer that is lost.
type unreliable struct {
	store.Store
	left  int
	lands bool
}

func (u *unreliable) Put(ctx context.Context, name string, size int64, r io.Reader) (err error) {
	if u.left--; u.left != -1 || u.lands {
		err = u.Store.Put(ctx, name, size, r)
	}
	if u.left == -1 {
		return errors.New("no answer")
	}
	return err
}

func TestArchiveGoesOnAfterAPanic(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		r.open = func(string) (store.Store, error) {
			r.open = open
			panic("a bug")
		}
		s := &shardOf{slots: whole, from: 1}
		s.write(10)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: s}})
		pass(pause + every)
		at, err := open("file:x")
		require.NoError(t, err)
		got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 10)
		require.NoError(t, err)
		require.Equal(t, []uint64{10}, got)
	})
}

func TestFailedPutLeavesNoGap(t *testing.T) {
	for n := range 8 { // each of two pages and two heads, in both ways
		archived(t, func(r *Runner, open func(string) (store.Store, error)) {
			at, err := open("file:x")
			require.NoError(t, err)
			u := &unreliable{at, n / 2, n%2 == 0}
			r.open = func(string) (store.Store, error) { return u, nil }
			s, want := &shardOf{slots: whole, from: 1}, []uint64{10, 20, 30, 40}
			for _, v := range want {
				s.write(v)
				r.Tick([]Target{{Table: 5, Source: s}})
				synctest.Wait()
				pass(every - time.Millisecond)
			}
			pass(every)
			got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 40)
			require.NoError(t, err, n)
			require.Equal(t, want, got, n)
		})
	}
}

func TestLagIsUnknownWhileTheStoreIsAway(t *testing.T) {
	archived(t, func(r *Runner, _ func(string) (store.Store, error)) {
		s := &shardOf{slots: whole, from: 1}
		for range 3 {
			r.Tick([]Target{{URL: "broken", Source: s}})
			pass(time.Minute)
		}
		require.EqualValues(t, UnknownMS, r.Oldest())
	})
}

// stalledShard never gets as far as reading its changes.
type stalledShard struct{ *shardOf }

func (stalledShard) ReadBarrier(done func(error)) { done(errors.New("no quorum")) }

func TestNewLeaderTakesTheLagFromTheStore(t *testing.T) {
	archived(t, func(r *Runner, _ func(string) (store.Store, error)) {
		s := &shardOf{slots: whole, from: 1}
		s.write(50)
		r.Tick([]Target{{URL: "file:x", Source: s}})
		pass(time.Second)
		stored := r.Oldest()
		require.Greater(t, stored, uint64(50))
		r.Tick([]Target{{URL: "file:x", Source: stalledShard{s}}})
		pass(time.Minute)
		require.Equal(t, stored, r.Oldest())
	})
}

func TestRecalledTableIsArchivedAgain(t *testing.T) {
	h := backup.Head{UntilMS: 1}
	noteDrop(&h, true)
	h.UntilMS += uint64(2 * afterDrop.Milliseconds())
	noteDrop(&h, true)
	require.True(t, complete(&h))
	noteDrop(&h, false)
	noteDrop(&h, true)
	require.False(t, complete(&h))
	require.Len(t, h.Losses, 2)
}

func TestLossesAreNamed(t *testing.T) {
	var w feed.Writer
	w.Reset(9)
	w.Remove([]byte("key"))
	w.Drop(nil, 5, whole)
	w.Drop([]byte("users"), 5, whole)
	w.Wipe((&kv.WipeRule{What: kv.WipeAll}).AppendTo(nil), whole)
	w.Wipe((&kv.WipeRule{What: kv.WipeAll, BeforeMS: 5}).AppendTo(nil), whole)
	var h backup.Head
	page := feed.AppendBatch(nil, 1, w.Bytes())
	require.NoError(t, noteLosses(&h, page))
	require.Len(t, h.Losses, 4)
	for i, want := range []string{"^truncate$", "truncate.*users", "^clear_data$", "clear_data.*age"} {
		require.Regexp(t, want, h.Losses[i].What)
		require.EqualValues(t, 9, h.Losses[i].UnixMS, "when it was ordered, not up to when it deletes")
	}
	require.ErrorIs(t, noteLosses(&h, page[:len(page)-1]), feed.ErrMalformed)
}

// unfollowed is an idle shard whose table has just been told to keep its changes. That takes effect
// with the next entry.
type unfollowed struct {
	*shardOf
	lostEntries int
}

func (s *unfollowed) PushClock(done func(error)) {
	if s.lostEntries--; s.lostEntries >= 0 {
		done(kv.ErrTimeout)
		return
	}
	s.from = cmp.Or(s.from, s.now+1)
	s.shardOf.PushClock(done)
}

func (s *unfollowed) ArchivedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	if s.from == 0 {
		return shard.Changes{}, kv.ErrDenied
	}
	return s.shardOf.ArchivedChangesAfter(at, maxBytes)
}

func TestWhatPrecedesTheFeedIsNoGap(t *testing.T) {
	for lost := range 3 {
		archived(t, func(r *Runner, open func(string) (store.Store, error)) {
			logged := test.NewLocal(r.log.Logger)
			r.Tick([]Target{{Table: 5, URL: "file:x", Source: &unfollowed{&shardOf{slots: whole, now: 100}, lost}}})
			pass(time.Duration(lost) * soon)
			at, err := open("file:x")
			require.NoError(t, err)
			older := backup.Manifest{Tables: []backup.Table{{Number: 5, Shards: []backup.Shard{{Slots: whole, At: feed.Position{History: history, Version: 50}}}}}}
			assert.NoError(t, older.Verify(t.Context(), at, nil, nil), "a backup from before is still sound")
			assert.Empty(t, logged.AllEntries())
			assert.EqualValues(t, 102, r.Oldest())
		})
	}
}

// backlogged answers its first reads with a full page each.
type backlogged struct {
	*shardOf
	pages uint64
}

func (s *backlogged) ArchivedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	if at.Version >= s.pages {
		return s.shardOf.ArchivedChangesAfter(at, maxBytes)
	}
	at.Version++
	c := feed.Change{Kind: feed.Put, Key: []byte("key"), Value: make([]byte, maxBytes), TimeMS: at.Version}
	return shard.Changes{Page: c.AppendTo(nil, at.Version), At: at, UntilMS: at.Version}, nil
}

func TestBacklogIsArchivedWithoutAPauseAndBeforeADropIsNoted(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: &backlogged{&shardOf{slots: whole, from: 1, now: 100}, 1}, Dropped: true}})
		synctest.Wait()
		at, err := open("file:x")
		require.NoError(t, err)
		head, err := backup.Series{Table: 5, History: history}.Head(t.Context(), at)
		require.NoError(t, err)
		require.EqualValues(t, 1, head.Page)
		require.EqualValues(t, 101, head.Version, "one empty entry")
		require.Greater(t, head.DroppedMS, uint64(100), "a restore to before the drop has the last writes")
	})
}

// A former leader goes on for a while, and overwrites the head with what it knows.
func TestOverlappingLeadersArchiveEachChange(t *testing.T) {
	for seed := range uint64(3) {
		archived(t, func(first *Runner, open func(string) (store.Store, error)) {
			other := jobs.New(jobs.Options{})
			defer other.Close()
			second := New(other, open, first.log)
			r, s := rand.New(rand.NewPCG(seed, 0)), &shardOf{slots: whole, from: 1}
			led := []Target{{Table: 5, URL: "file:x", Source: s}}
			var want []uint64
			for v := uint64(100); v <= 1000; v += 100 {
				s.write(v)
				want = append(want, v)
				[]*Runner{first, second}[r.IntN(2)].Tick(led[:min(r.IntN(3), 1)])
				pass(time.Duration(1 + r.Int64N(int64(every))))
			}
			first.Tick(nil)
			first.jobs.Wait()
			second.Tick(led)
			pass(every)
			at, err := open("file:x")
			require.NoError(t, err)
			got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 1000)
			require.NoError(t, err, "seed %d", seed)
			require.Equal(t, want, got, "seed %d", seed)
		})
	}
}

// outdated is a replica that takes itself for the leader, but can no longer or not yet prove it.
type outdated struct {
	*shardOf
	unproven atomic.Bool
}

func (s *outdated) PushClock(done func(error)) {
	if s.unproven.Load() {
		done(kv.ErrNotLeader)
		return
	}
	s.shardOf.PushClock(done)
}

func (s *outdated) ReadBarrier(done func(error)) {
	if s.unproven.Load() {
		done(kv.ErrNotLeader)
		return
	}
	done(nil)
}

func TestOutdatedLeaderDoesNotShortenTheArchive(t *testing.T) {
	for name, ledBefore := range map[string]bool{"replaying its log": false, "replaced": true} {
		archived(t, func(r *Runner, open func(string) (store.Store, error)) {
			at, err := open("file:x")
			require.NoError(t, err)
			series := backup.Series{Table: 5, History: history}
			s := &outdated{shardOf: &shardOf{slots: whole, from: 1, now: 10}}
			led := []Target{{Table: 5, URL: "file:x", Source: s}}
			if ledBefore {
				r.Tick(led)
				synctest.Wait()
			}
			s.unproven.Store(true)
			later := backup.Head{Slots: whole, Version: 100, UntilMS: 101}
			require.NoError(t, series.SetHead(t.Context(), at, later))
			r.Tick(led)
			pass(2 * every)
			head, err := series.Head(t.Context(), at)
			require.NoError(t, err)
			require.Equal(t, later, head, name)

			s.write(200)
			s.unproven.Store(false)
			pass(soon)
			got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 200)
			require.NoError(t, err, name)
			require.Equal(t, []uint64{200}, got, name)
		})
	}
}

// A new head would forget the losses, and call a gap the beginning.
func TestUnreadableHeadIsNotReplaced(t *testing.T) {
	archived(t, func(r *Runner, open func(string) (store.Store, error)) {
		at, err := open("file:x")
		require.NoError(t, err)
		require.NoError(t, at.Put(t.Context(), "changes/5/0-7/head", 4, strings.NewReader("torn")))
		logged := test.NewLocal(r.log.Logger)
		r.Tick([]Target{{Table: 5, URL: "file:x", Source: &shardOf{slots: whole, from: 1}}})
		pass(2 * pause)
		require.Len(t, logged.AllEntries(), 3)
		_, err = backup.Series{Table: 5, History: history}.Head(t.Context(), at)
		require.ErrorIs(t, err, backup.ErrDamaged)
	})
}

func TestLagIsThatOfTheSlowestShardStillLed(t *testing.T) {
	archived(t, func(r *Runner, _ func(string) (store.Store, error)) {
		var led []Target
		for i := range int32(3) {
			led = append(led, Target{Shard: i, URL: "file:x", Source: &shardOf{slots: whole, from: 1, now: 100 * uint64(i)}})
		}
		for i := range led {
			r.Tick(led[i:])
			synctest.Wait()
			require.EqualValues(t, 100*i+2, r.Oldest())
		}
		require.EqualValues(t, 1, led[0].Source.(*shardOf).now, "nothing is proposed to a shard that is no longer led")
	})
}
