package backups

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
)

// Looking for gaps in a long archive takes more time than a command has. So such a scan runs in the
// background, and commands go on from where it has got to.

const (
	// maxRunningScans bounds the load on the stores. A further scan starts when it is asked for again.
	maxRunningScans = 4
	scanTimeout     = time.Hour
	// gapFor is how long a scan that has found a gap is kept, so that an hourly doctor learns of it too.
	gapFor = 24 * time.Hour
)

// scans are the background scans of this server, by the table of a backup that they start from.
type scans struct {
	mu      sync.Mutex
	all     map[saved]*scan
	running int
	stopped bool
	work    sync.WaitGroup
}

// scan is one run. Its result is valid once it has ended.
type scan struct {
	untilMS  uint64
	progress *backup.ScanProgress // passes on to the next run
	expires  time.Time            // of progress, since pages can be lost later; zero during the first run
	cancel   context.CancelFunc
	done     chan struct{}

	// These are guarded by scans.mu.
	ended, told bool

	reach plan.Reach
	err   error
}

// findLocked returns the latest run, unless it has expired.
func (s *scans) findLocked(key saved, now time.Time) *scan {
	maps.DeleteFunc(s.all, func(_ saved, r *scan) bool { return r.ended && now.After(r.expires) })
	return s.all[key]
}

// stop ends all scans, and allows no more.
func (s *scans) stop() {
	s.mu.Lock()
	s.stopped = true
	for _, r := range s.all {
		r.cancel()
	}
	s.mu.Unlock()
	s.work.Wait()
}

// Reach says how far the archive at url goes on from table t of backup id. It makes a brief scan, which
// continues a recent one of ScanArchive. Gaps after untilMS, unless that is 0, may go unnoticed.
func (k *Scheduler) Reach(ctx context.Context, at store.Store, url, id string, t *backup.Table, untilMS uint64) (plan.Reach, error) {
	o := backup.Scan{UntilMS: untilMS, Brief: true}
	k.scans.mu.Lock()
	if r := k.scans.findLocked(saved{url, id, t.Number}, k.o.Now()); r != nil {
		o.Progress = r.progress
	}
	k.scans.mu.Unlock()
	return t.Scan(ctx, at, o)
}

// ScanArchive is Reach with a complete scan, for which it waits until ctx ends. The result then has only
// Unscanned and ScannedPercent, and the scan goes on for a later call.
func (k *Scheduler) ScanArchive(ctx context.Context, at store.Store, url, id string, t *backup.Table, untilMS uint64) (plan.Reach, error) {
	for {
		r := k.startScan(at, saved{url, id, t.Number}, t, untilMS)
		if r == nil {
			<-ctx.Done()
			return plan.Reach{Unscanned: true}, nil
		}
		select {
		case <-ctx.Done():
		case <-r.done:
		}
		if k.scans.collect(r, untilMS) {
			return r.reach, r.err
		}
		if ctx.Err() != nil {
			return plan.Reach{Unscanned: true, ScannedPercent: r.progress.Percent()}, nil //nolint:nilerr // the scan goes on, and the caller asks again
		}
	}
}

// collect reports whether a run has its result for untilMS. The next call then starts another.
func (s *scans) collect(r *scan, untilMS uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ready := r.ended && r.untilMS == untilMS
	r.told = r.told || ready
	return ready
}

// startScan returns the run that is under way, or whose result has not been collected, or else a new one.
// It returns nil if none can start now.
func (k *Scheduler) startScan(at store.Store, key saved, t *backup.Table, untilMS uint64) *scan {
	s := &k.scans
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.findLocked(key, k.o.Now())
	if before != nil && (!before.ended || !before.told && before.untilMS == untilMS) {
		return before
	}
	if s.stopped || s.running == maxRunningScans || before == nil && len(s.all) == maxRemembered {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), scanTimeout)
	r := &scan{untilMS: untilMS, progress: new(backup.ScanProgress), cancel: cancel, done: make(chan struct{})}
	if before != nil {
		r.progress, r.expires = before.progress, before.expires
	}
	s.all[key] = r
	s.running++
	s.work.Go(func() {
		defer close(r.done)
		defer cancel()
		r.err = panics.AsError("archive check", func() (err error) {
			r.reach, err = t.Scan(ctx, at, backup.Scan{UntilMS: untilMS, Progress: r.progress})
			return err
		})()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running--
		r.ended = true
		switch now := k.o.Now(); {
		case r.reach.Gap != "":
			r.expires = now.Add(gapFor)
		case now.After(r.expires) || r.expires.After(now.Add(soundFor)):
			r.expires = now.Add(soundFor)
		}
	})
	return r
}
