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

// history identifies one sequence of change versions within a table. The position that a backup records for a
// shard is a version in one such sequence.
type history struct {
	table  int64
	number uint64
}

// removeChanges deletes the archived pages that are not needed to roll any remaining backup forward. It keeps
// pages younger than garbageAge, because a backup in progress may need them.
//
// The shards that result from a split have the same history number, but number their versions independently. All
// of those shards therefore use the same cutoff: the lowest version that any backup records for that history.
// Head objects are never deleted, so that readers can detect missing pages.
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
			continue // not created by Arion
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

// removePages deletes the pages that end at or before the given version and were last modified no later than the
// time writtenBy. It stops listing pages once it has passed that version.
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
