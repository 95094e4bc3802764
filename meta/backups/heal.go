package backups

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
)

const (
	// gapCheckEvery is the interval between searches for gaps in an archive. Each search resumes where the
	// previous one stopped.
	gapCheckEvery = 30 * time.Second
	// rescanEvery is how often the search restarts from the backup, since pages that were already checked can
	// be lost later.
	rescanEvery = time.Hour
	// maxHealPause is the maximum delay between extra backups. The delay doubles while gaps keep appearing.
	maxHealPause = time.Hour
)

// A healer starts an extra backup for a repeating plan when the archive has a gap after the plan's last
// backup. A restore cannot cross a gap, so the changes after it would otherwise be useless until the next
// regular backup.
type healer struct {
	k     *Scheduler
	pause time.Duration // minimum time from the start of the last backup to an extra backup

	progress map[saved]*backup.ScanProgress
	began    time.Time // when progress was last reset
}

func (h *healer) run(ctx context.Context, name string, task *tasks.Task) {
	for wait.Sleep(ctx, gapCheckEvery) {
		state := h.k.o.Group.State()
		p, err := plan.Parse(state.Plans()[name])
		if !p.Extra {
			h.pause = 0
		}
		// backup ids have a resolution of one second
		if err != nil || !mayBeginExtra(p, h.k.o.Now(), max(h.pause, time.Second)) {
			task.Idle()
			continue
		}
		task.Expect(scanTimeout)
		task.Report(h.check(ctx, state, p))
	}
}

// check searches the archives at p's backup location for gaps, and starts an extra backup at the first gap
// that it finds.
func (h *healer) check(ctx context.Context, state *catalog.State, p plan.Plan) (failure error) {
	defer panics.Contain("archive check", func() { failure = panics.ErrInternal })
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	if time.Since(h.began) > rescanEvery {
		h.progress, h.began = map[saved]*backup.ScanProgress{}, time.Now()
	}
	at, err := h.k.o.Stores.OpenGuarded(p.To)
	if err != nil {
		return err
	}
	for _, t := range state.Tables() {
		if t.Status != catalog.StatusAvailable || !covers(p, t.Name) || !h.k.o.Stores.Same(archiveInUse(t.Envs), p.To) {
			continue
		}
		gap, err := h.findGap(ctx, at, saved{p.To, p.Last.ID, t.Number})
		if gap != "" {
			h.k.o.Log.WithField("plan", p.Name).WithField("table", t.Name).WithField("gap", gap).
				Warn("the archive has a gap; starting an extra backup")
			h.pause = min(max(2*h.pause, extraPause), maxHealPause)
			return h.k.change(ctx, p, p.BeginExtra(h.k.o.Now()))
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

// findGap returns a description of a gap in a table's archive after the given backup, or "" if there is none.
func (h *healer) findGap(ctx context.Context, at store.Store, from saved) (string, error) {
	m, err := h.k.manifest(ctx, at, from.url, from.id)
	if err != nil {
		return "", err
	}
	t := m.Numbered(from.table)
	if t == nil {
		return "", nil // watcher.catchUp will back up this table
	}
	if h.progress[from] == nil {
		h.progress[from] = new(backup.ScanProgress)
	}
	reach, err := t.Scan(ctx, at, backup.Scan{Progress: h.progress[from]})
	switch {
	case backup.IsGap(err):
		return err.Error(), nil
	case errors.Is(err, backup.ErrNotArchived):
		return "", nil // a shard has not started archiving yet; a backup would not help
	}
	return reach.Gap, err
}
