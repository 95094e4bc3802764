package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// UseCopy replaces the database of a damaged replica with a copy of the database in dir, which is the
// directory of a closed replica of the same shard. Later writes are then replayed from the raft log. Nothing
// is changed unless the copy is readable and the log contains all entries after it. The damaged database is
// moved to the trash.
func (h *Host) UseCopy(dir string) error {
	kept, err := shard.Inspect(dir)
	if err != nil {
		return fmt.Errorf("%s is not the directory of a replica on this machine: %w", dir, err)
	}
	found := h.movable(func(s *slot) bool { return s.assignment.Group == kept.Group && s.damagedLocked() })
	switch {
	case kept.Engine == "":
		return fmt.Errorf("%s holds no database", dir)
	case len(found) == 0:
		return fmt.Errorf("this node has no damaged replica of the shard that %s belongs to", dir)
	case found[0].replica.ReplicaID == int64(kept.ReplicaID):
		return fmt.Errorf("%s is the damaged replica itself, or a copy of it", dir)
	}
	target := found[0]
	return h.o.Jobs.Run(h.ctx, jobs.Move, target.slot.id.String()+" from "+dir, func(ctx context.Context) error {
		if err := h.claim(target.slot); err != nil {
			return err
		}
		defer h.release(target.slot)
		return h.substitute(ctx, target, kept)
	})
}

func (s *slot) damagedLocked() bool {
	return s.err != nil || (s.replica != nil && s.replica.Damage() != nil)
}

// substitute implements UseCopy for a claimed slot. The replica keeps serving until the copy is ready.
func (h *Host) substitute(ctx context.Context, target move, kept shard.Inspection) (err error) {
	damaged, err := shard.Inspect(target.dir())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fsys.RemoveAll(damaged.SubstituteDir())) }()
	if err := target.from.CopyDatabase(ctx, kept, damaged.SubstituteDir()); err != nil {
		return err
	}
	applied, err := damaged.ReadSubstitute(ctx, h.o.Engines)
	if err != nil {
		return fmt.Errorf("the copy cannot be read: %w", err)
	}
	checkLog := func() error {
		end, err := h.o.LogEnd(damaged.Group, int64(damaged.ReplicaID))
		if err != nil {
			return err
		}
		return end.Continues(applied)
	}
	if err := checkLog(); err != nil {
		return err
	}
	h.close(target.slot)
	if err := checkLog(); err != nil { // the log may have been truncated in the meantime
		return err
	}
	former, err := damaged.UseSubstitute()
	if err != nil {
		return err
	}
	h.mu.Lock()
	target.slot.damage = nil
	h.mu.Unlock()
	h.log.WithField("shard", target.slot.id.String()).WithField("copy", kept.Dir).WithField("index", applied).
		Warn("a damaged replica was rebuilt from a copy at an operator's request")
	return h.DatabaseToTrash(target.replica, former)
}
