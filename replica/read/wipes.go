package read

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// errStaleDrops signals that a wipe raced with a read. A View captures its Drops before the engine is read,
// and if a wipe is stored in between, the read would return wiped records alongside newer ones. The read
// therefore checks for this after the engine has fixed its point in time, and before any record has been
// passed on. If necessary, it restarts on a snapshot, using the Drops stored in that snapshot. This happens
// at most once, and involves no waiting.

var errStaleDrops = errors.New("a wipe was stored after the read started")

// A DropsWatch detects whether View.Drops, the shard's list of bulk deletes, has changed since the View was
// created. The zero value never detects a change.
type DropsWatch struct {
	// Shard provides a sequence number that is incremented before and after each change to its Drops, and is
	// odd during a change.
	Shard interface{ DropsSequence() uint64 }
	// Sequence is the shard's sequence number from just before the Drops were captured.
	Sequence uint64
}

// Changing reports whether new Drops were being stored when the View was created.
func (w *DropsWatch) Changing() bool { return w.Sequence%2 == 1 }

func (w *DropsWatch) stale() bool {
	return w.Changing() || w.Shard != nil && w.Shard.DropsSequence() != w.Sequence
}

// onSnapshot takes a snapshot of the engine, and calls the callback with a copy of v that reads from the
// snapshot. The copy also takes its Drops (the list of bulk deletes) from the snapshot.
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
	v.Watch, v.TimeForms = DropsWatch{}, nil
	return read(v)
}

// frozen is a Source backed by a snapshot. Its NewSnapshot returns itself.
type frozen struct {
	engine.Snapshot
	of Source
}

func (f *frozen) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return f, nil }

// Close does nothing, because onSnapshot closes the snapshot.
func (*frozen) Close() {}
