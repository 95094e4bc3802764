package host

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/shard"
)

// shardsDir holds the directories of the replicas.
const shardsDir = identity.ShardsDir

// find makes a slot for every replica that lies on the disk. They are reported to the
// metas, which say what becomes of them; until then they stay closed.
//
// A directory that is unreadable, or has another name than its replica.json implies, gets no slot
// here. An operator's copy of a replica is therefore never discarded together with the original.
func (h *Host) find() error {
	entries, err := fsys.ReadDir(filepath.Join(h.o.Dir, shardsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("replicas on the disk: %w", err)
	}
	for _, e := range entries {
		dir := filepath.Join(h.o.Dir, shardsDir, e.Name())
		i, err := shard.Inspect(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue // not a replica, or one that a crash kept from becoming one
		}
		if err != nil {
			h.log.WithError(err).WithField("dir", dir).Error("replica is not recognised and stays as it is")
			continue
		}
		a := &arion.ReplicaAssignment{TableID: i.TableID, TableNumber: i.TableNumber, Shard: i.Shard, Group: i.Group, ReplicaID: int64(i.ReplicaID)}
		if h.dirOf(a) != dir {
			h.log.WithField("dir", dir).Warn("directory of a replica has another name than it should: it is passed over")
			continue
		}
		h.slots[refOf(a)] = newSlot(a)
	}
	return nil
}
