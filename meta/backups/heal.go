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
	// gapCheckEvery is the pause between two searches for gaps. Each goes on where the last one has ended.
	gapCheckEvery = 30 * time.Second
	// rescanEvery is how often the search begins at the backup again, since pages can be lost later.
	rescanEvery = time.Hour
	// maxHealPause bounds the pause between extra backups, which doubles while gaps keep appearing.
	maxHealPause = time.Hour
)

// healer has a repeating plan make an extra backup when an archive has a gap after its last one. No restore can cross
// a gap, so the later changes would be useless until the next regular backup.
type healer struct {
	k     *Scheduler
	pause time.Duration // from the beginning of the last backup to an extra one

	progress map[saved]*backup.ScanProgress
	began    time.Time // of progress
}

func (h *healer) run(ctx context.Context, name string, task *tasks.Task) {
	for wait.Sleep(ctx, gapCheckEvery) {
		state := h.k.o.Group.State()
		p, err := plan.Parse(state.Plans()[name])
		if !p.Extra {
			h.pause = 0
		}
		if err != nil || !mayBeginExtra(state, p, h.k.o.Now(), max(h.pause, time.Second)) { // ids count seconds
			task.Idle()
			continue
		}
		task.Expect(scanTimeout)
		task.Report(h.check(ctx, state, p))
	}
}

// check searches the archives in the place of p, and begins a backup at the first gap.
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

// findGap describes a gap in the archive that follows a table of a backup, or returns "".
func (h *healer) findGap(ctx context.Context, at store.Store, from saved) (string, error) {
	m, err := h.k.manifest(ctx, at, from.url, from.id)
	if err != nil {
		return "", err
	}
	t := m.Numbered(from.table)
	if t == nil {
		return "", nil // watcher.catchUp backs it up
	}
	if h.progress[from] == nil {
		h.progress[from] = new(backup.ScanProgress)
	}
	reach, err := t.Scan(ctx, at, backup.Scan{Progress: h.progress[from]})
	switch {
	case backup.IsGap(err):
		return err.Error(), nil
	case errors.Is(err, backup.ErrNotArchived):
		return "", nil // a shard has not begun to archive, which no backup would change
	}
	return reach.Gap, err
}
