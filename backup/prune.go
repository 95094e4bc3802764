package backup

import (
	"cmp"
	"context"
	"math"
	"path"
	"strconv"
	"time"

	"github.com/arionkv/arion/backup/store"
)

// history names the versions that a backup goes on from.
type history struct {
	table  int64
	number uint64
}

// removeChanges deletes the archived pages that no remaining backup can be rolled forward with.
// Pages younger than garbageAge are kept, since a backup in progress may need them.
//
// The shards that share a history count their versions separately after a split, so the lowest
// version in any backup decides for all of them. Heads are never deleted, so that a reader notices
// which pages are missing.
func removeChanges(ctx context.Context, at store.Store, backups []*Manifest, now time.Time) error {
	oldest := map[history]uint64{}
	for _, m := range backups {
		for _, t := range m.Tables {
			for _, s := range t.Shards {
				h := history{t.Number, s.At.History}
				if v, ok := oldest[h]; !ok || s.At.Version < v {
					oldest[h] = s.At.Version
				}
			}
		}
	}
	tables, failure := store.Browse(at).Dirs(ctx, changesDir)
	for _, dir := range tables {
		table, err := strconv.ParseUint(path.Base(dir), 16, 64)
		if err != nil {
			continue // somebody else has put it there
		}
		seriesDirs, err := store.Browse(at).Dirs(ctx, dir)
		failure = cmp.Or(failure, err)
		for _, seriesDir := range seriesDirs {
			s, ok := seriesIn(seriesDir, int64(table))
			if !ok {
				continue
			}
			first, needed := oldest[history{s.Table, s.History}]
			if !needed {
				first = math.MaxUint64
			}
			failure = cmp.Or(failure, s.removePages(ctx, at, first, now.Add(-garbageAge)))
		}
	}
	return failure
}

// removalBatch is how many names removePages collects before it deletes them.
const removalBatch = 1024

// removePages deletes the pages up to a version that were written by a time. It lists no later ones.
func (s Series) removePages(ctx context.Context, at store.Store, version uint64, writtenBy time.Time) error {
	var names []string
	for o, err := range store.Browse(at).Objects(ctx, s.dir(), "") {
		if err != nil {
			return err
		}
		from, to, isPage := pageOf(o.Name)
		if !isPage || o.Modified.After(writtenBy) {
			continue
		}
		if from >= version {
			break
		}
		if to <= version {
			names = append(names, o.Name)
		}
		if len(names) == removalBatch {
			if err := removeAll(ctx, at, names); err != nil {
				return err
			}
			names = nil
		}
	}
	return removeAll(ctx, at, names)
}

func removeAll(ctx context.Context, at store.Store, names []string) error {
	return store.Each(ctx, store.Parallel, names, func(_ int, name string) error { return at.Remove(ctx, name) })
}
