package saver

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/shard"
)

// A checkpoint is a copy of a replica's database, together with the slots that it covers.
type checkpoint struct {
	*shard.Copy
	slots key.Slots
}

func takeCheckpoint(ctx context.Context, r Source, index uint64) (*checkpoint, error) {
	db, err := r.Copy(ctx, index)
	if err != nil {
		return nil, err
	}
	// read the slots after the copy, so that slots moved by a concurrent split are backed up from the new shard
	return &checkpoint{db, r.Slots()}, nil
}

var errNoPin = errors.New(
	"the checkpoint for this backup no longer exists: the server has restarted, or the upload was not requested in time")

// Pin immediately takes a checkpoint that includes the log at least up to the given index. A later call of Save
// with the same ID uploads the checkpoint. If Save is not called in time (see the constant patience), the
// checkpoint is removed. id.Cut must be set.
func (s *Saver) Pin(ctx context.Context, id ID, r Source, index uint64) error {
	db, err := takeCheckpoint(ctx, r, index)
	if err != nil {
		return err
	}
	s.mu.Lock()
	repeated := s.pins[id] != nil
	if !repeated {
		s.pins[id] = db
		time.AfterFunc(patience, func() { s.unpin(id) })
	}
	s.mu.Unlock()
	if repeated {
		db.Release()
	}
	return nil
}

// unpin removes a pinned checkpoint, unless an upload task has already taken it over.
func (s *Saver) unpin(id ID) {
	s.mu.Lock()
	db := s.pins[id]
	delete(s.pins, id)
	s.mu.Unlock()
	if db != nil {
		db.Release()
	}
}
