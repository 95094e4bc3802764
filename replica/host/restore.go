package host

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/restore"
	"github.com/arionkv/arion/replica/shard"
)

// aside runs a restore, which may take hours, without holding up other replicas. The caller must hold
// a token of openQueue. aside gives it up, and takes it back before returning.
func (h *Host) aside(s *slot, work func(context.Context) error) error {
	<-h.openQueue
	defer func() { h.openQueue <- struct{}{} }()
	return h.o.Jobs.Run(h.ctx, jobs.Restore, s.id.String(), work)
}

// restore downloads the initial data of a replica whose table is created from a backup. It does
// nothing if the replica joins an existing group, is formed from another one, or already has data
// or a complete download.
func (h *Host) restore(s *slot) error {
	a := s.assignment
	dir := h.DirOf(a)
	if !a.Restored || a.Join || a.FormedFrom != 0 || shard.HasData(dir) {
		return nil
	}
	h.mu.Lock()
	t := h.tables[a.TableID]
	h.mu.Unlock()
	if t == nil || t.Settings.Source == (setting.Source{}) {
		return errors.New("cannot restore the table: its source backup is not known yet")
	}
	if exists(shard.RestoreDir(dir)) { // only now, since without its source the replica would open with nothing replayed
		return nil
	}
	err := h.aside(s, func(ctx context.Context) error {
		return h.restorer.Fetch(ctx, restore.Target{
			Name: s.id.String(), Dir: dir, Slots: slotsOf(a), From: t.Settings.Source, Progress: func(text string) { s.progress.Store(&text) },
			AwaitSpace: func() error { return h.awaitSpace(ctx, s) },
		})
	})
	if err == nil {
		s.progress.Store(nil) // while it waits for its replay, job list shows a replica that is at work
	}
	return err
}

// replay returns what a replica that begins with a backup applies to its files: the decisions about
// transactions, and for a point-in-time restore the archived changes.
func (h *Host) replay(s *slot) shard.Replay {
	h.mu.Lock()
	t := h.tables[s.assignment.TableID]
	h.mu.Unlock()
	if t == nil || !s.assignment.Restored || t.Settings.Source.UntilMS == 0 && !t.Settings.Source.Whole {
		return nil
	}
	return h.restorer.Replay(h.ctx, t.Settings.Source, slotsOf(s.assignment), t.Settings.Model, func(text string) error {
		s.progress.Store(&text)
		if err := h.checkWanted(s); err != nil {
			return err
		}
		return h.awaitSpace(h.ctx, s)
	})
}

// checkWanted ends the restore of a replica that is gone, which would hold up the next restore for hours.
func (h *Host) checkWanted(s *slot) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.removed && !s.wanted {
		return errors.New("the restore was abandoned")
	}
	return nil
}

// awaitSpace pauses a restore before its disk would refuse the writes of clients.
func (h *Host) awaitSpace(ctx context.Context, s *slot) error {
	disk := h.DiskOf(s.assignment)
	if disk == nil || !disk.NearlyFull() {
		return nil
	}
	note := "waiting for disk space: a restore must leave replica.disk_low_water free"
	defer s.progress.CompareAndSwap(&note, nil)
	for disk.NearlyFull() {
		s.progress.Store(&note)
		if err := h.checkWanted(s); err != nil {
			return err
		}
		if !wait.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
	return nil
}

// slotsOf returns the slots that a replica had when it was created, before any later split.
func slotsOf(a *arion.ReplicaAssignment) key.Slots {
	return key.Slots{From: uint32(a.FirstSlot), To: uint32(a.MadeEnd)}
}

// restoring adds the progress of a restore to the report of a replica that is still opening. The
// text travels in the Error field.
func (s *slot) restoring(r *arion.ReplicaReport) {
	if p := s.progress.Load(); p != nil && r.State == arion.ReplicaState_OPENING {
		r.Error = *p
	}
}
