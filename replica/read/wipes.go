package read

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// A View takes its Drops before the engine is read. If a wipe is stored in between, a read would show wiped records
// beside later ones. So it checks for that once the engine has fixed its moment, and before anybody has seen a record.
// It then begins again on a snapshot, with the Drops that are stored there. That happens once, and waits for nothing.

var errStaleDrops = errors.New("a wipe was stored after the read started")

// DropsWatch tells whether the Drops of a View are still those of the engine. The zero value says that they are.
type DropsWatch struct {
	// Shard has a number that rises before and after its Drops change, and is odd in between.
	Shard interface{ DropsSequence() uint64 }
	// Sequence is that number from before the Drops were taken.
	Sequence uint64
}

// Changing reports whether other Drops were being stored when the View was made.
func (w *DropsWatch) Changing() bool { return w.Sequence%2 == 1 }

func (w *DropsWatch) stale() bool {
	return w.Changing() || w.Shard != nil && w.Shard.DropsSequence() != w.Sequence
}

// onSnapshot calls read with a view of one snapshot, and with the Drops of that snapshot.
func (v View) onSnapshot(direct bool, read func(View) error) error {
	snapshot, err := v.Engine.NewSnapshot(engine.SnapshotOptions{Direct: direct})
	if err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	defer snapshot.Close()
	if v.Drops, err = apply.LoadDrops(snapshot); err != nil {
		return err
	}
	v.Engine = &frozen{Snapshot: snapshot, of: v.Engine}
	v.Watch = DropsWatch{}
	return read(v)
}

// frozen is a Source that is its own snapshot.
type frozen struct {
	engine.Snapshot
	of Source
}

func (f *frozen) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return f, nil }

// Close leaves the snapshot to onSnapshot.
func (*frozen) Close() {}
