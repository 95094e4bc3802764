package shard

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// All replicas of a group have the same state at the same log index, so another replica's database can
// replace a damaged one, even if it is older. The replica keeps its raft log and its votes, and replays the
// missing entries as it would after a crash.

// SubstituteDir returns the directory in which a replacement database is prepared. Anything left there is
// deleted when the replica is next opened.
func (i Inspection) SubstituteDir() string { return filepath.Join(i.Dir, "substitute"+tmpSuffix) }

// ReadSubstitute verifies the replacement database by reading all of it, and returns its applied log index.
func (i Inspection) ReadSubstitute(ctx context.Context, engines engine.Opener) (applied uint64, err error) {
	e, err := engines.Open(i.SubstituteDir(), engine.Options{MustExist: true})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	state, err := apply.Load(e, i.Slots)
	if err != nil {
		return 0, err
	}
	it, err := e.NewIter(engine.IterOptions{Bulk: true, Label: "substitute"})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	var page engine.Page
	for ctx.Err() == nil {
		if err := it.Next(pageRows, pageBytes, &page); err != nil || page.Len() == 0 {
			return state.AppliedIndex, err
		}
	}
	return 0, ctx.Err()
}

// Continues returns nil if the log contains all entries needed to bring a database with the given applied
// index up to date.
func (l LogEnd) Continues(applied uint64) error {
	if applied == 0 { // even a complete log lacks the records that came from a split or a restore
		return errors.New("the copy belongs to a replica that never received the shard's data; use another kept copy")
	}
	if applied < l.DataIndex || applied > l.Index {
		return fmt.Errorf(
			"the copy ends at log entry %d, but the raft log requires a copy that ends between entries %d and %d",
			applied,
			l.DataIndex,
			l.Index,
		)
	}
	return nil
}

// UseSubstitute makes the replacement database the replica's live database, and returns the directory of the
// old one. The replica must be closed. The switch is atomic: after a crash, one of the two databases is live.
func (i Inspection) UseSubstitute() (former string, err error) {
	live, err := readCurrent(i.Dir)
	if err != nil {
		return "", err
	}
	if live == "" {
		return "", ErrDataLost
	}
	dir := &dataDir{dir: i.Dir, next: numberOf(live) + 1}
	name := dir.fresh(dbPrefix)
	if err := moveBase(i.SubstituteDir(), dir.path(name)); err != nil {
		return "", err
	}
	if err := dir.setLive(name); err != nil {
		return "", err
	}
	return dir.path(live), fsys.RemoveAll(dir.path(damagedFile))
}
