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

// Scanning a long archive for gaps takes longer than a command's timeout. The scan therefore runs in the
// background, and later commands resume from its progress.

const (
	// maxRunningScans limits the load on the stores. A scan beyond the limit is not queued; it starts when it
	// is requested again.
	maxRunningScans = 4
	scanTimeout     = time.Hour
	// gapResultTTL is how long the result of a scan that found a gap is kept, so that a doctor run that happens only
	// hourly still sees it.
	gapResultTTL = 24 * time.Hour
)

// scans holds this server's background scans, keyed by the backup and table from which each starts.
type scans struct {
	mu      sync.Mutex
	all     map[saved]*scan
	running int
	stopped bool
	work    sync.WaitGroup
}

// A scan is one background search of an archive for gaps. Its result is valid once it has finished.
type scan struct {
	untilMS  uint64
	began    time.Time
	progress *backup.ScanProgress // reused by the next scan
	expires  time.Time            // when progress expires, since pages can be lost later; zero during the first scan
	cancel   context.CancelFunc
	done     chan struct{}

	// The following fields are guarded by scans.mu.
	ended, told bool

	reach plan.Reach
	err   error
}

// findLocked removes expired scans and returns the latest scan for key, if any.
func (s *scans) findLocked(key saved, now time.Time) *scan {
	maps.DeleteFunc(s.all, func(_ saved, r *scan) bool { return r.ended && now.After(r.expires) })
	return s.all[key]
}

// stop cancels all scans, waits for them to finish, and prevents new scans from starting.
func (s *scans) stop() {
	s.mu.Lock()
	s.stopped = true
	for _, r := range s.all {
		r.cancel()
	}
	s.mu.Unlock()
	s.work.Wait()
}

// Reach reports up to what time a table can be restored from the archive at url, starting from the backup with
// the given id. The argument t is the table's entry in that backup. Reach runs a brief scan, which reuses the
// progress of a recent ScanArchive call if there is one. If untilMS is not 0, gaps after that time may not be
// detected.
func (k *Scheduler) Reach(ctx context.Context, at store.Store, url, id string, t *backup.Table, untilMS uint64) (plan.Reach, error) {
	o := backup.Scan{UntilMS: untilMS, Brief: true}
	k.scans.mu.Lock()
	if r := k.scans.findLocked(saved{url, id, t.Number}, k.o.Now()); r != nil {
		o.Progress = r.progress
	}
	k.scans.mu.Unlock()
	return t.Scan(ctx, at, o)
}

// ScanArchive is like Reach, but runs a complete scan and waits for it. If ctx is done first, only Unscanned
// and ScannedPercent are set in the result, and the scan continues in the background for a later call.
func (k *Scheduler) ScanArchive(ctx context.Context, at store.Store, url, id string, t *backup.Table, untilMS uint64) (plan.Reach, error) {
	found, err := k.awaitScan(ctx, at, saved{url, id, t.Number}, t, untilMS)
	return found.Reach, err
}

// A datedReach is the result of a scan with the time at which the scan read the archive's heads.
type datedReach struct {
	plan.Reach
	asOf time.Time
}

func (k *Scheduler) awaitScan(
	ctx context.Context, at store.Store, key saved, t *backup.Table, untilMS uint64,
) (datedReach, error) {
	for {
		r := k.startScan(at, key, t, untilMS)
		if r == nil {
			<-ctx.Done()
			return datedReach{Reach: plan.Reach{Unscanned: true}}, nil
		}
		select {
		case <-ctx.Done():
		case <-r.done:
		}
		if k.scans.collect(r, untilMS) {
			return datedReach{r.reach, r.began}, r.err
		}
		if ctx.Err() != nil {
			partial := plan.Reach{Unscanned: true, ScannedPercent: r.progress.Percent()}
			return datedReach{Reach: partial}, nil //nolint:nilerr // the scan goes on, and the caller asks again
		}
	}
}

// collect reports whether scan r has finished and was started with the same time limit, untilMS. If so, collect
// marks the scan's result as delivered, so that the next request starts a new scan.
func (s *scans) collect(r *scan, untilMS uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ready := r.ended && r.untilMS == untilMS
	r.told = r.told || ready
	return ready
}

// startScan returns the scan for key that is in progress or whose result has not been collected yet.
// Otherwise it starts a new scan. It returns nil if no scan can be started now.
func (k *Scheduler) startScan(at store.Store, key saved, t *backup.Table, untilMS uint64) *scan {
	s := &k.scans
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.findLocked(key, k.o.Now())
	if before != nil && (!before.ended || !before.told && before.untilMS == untilMS) {
		return before
	}
	if s.stopped || s.running == maxRunningScans || (before == nil && len(s.all) == maxCached) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), scanTimeout)
	r := &scan{untilMS: untilMS, progress: new(backup.ScanProgress), cancel: cancel, done: make(chan struct{})}
	r.began = k.o.Now()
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
			r.expires = now.Add(gapResultTTL)
		case now.After(r.expires) || r.expires.After(now.Add(verifiedTTL)):
			r.expires = now.Add(verifiedTTL)
		}
	})
	return r
}
