package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
)

// Backups share files, so deleting a backup removes only its manifest, and the files are collected
// in two phases. One call of Collect writes the names of unreferenced files to a dated list under
// garbage/. A call at least garbageAge later deletes those that are still unreferenced, and then
// the list. If any manifest cannot be read, nothing is collected. Other failures hold up only what they
// concern, and objects with foreign names are passed over.

const (
	garbageDir = "garbage/"
	// garbageAge is how long files stay that no manifest names: a backup that began before
	// may count on them.
	garbageAge = 24 * time.Hour
)

// fileName matches what ObjectOf returns, and the markers of damaged files. Nothing else is collected: a directory may
// hold other things, even another place for backups.
var fileName = regexp.MustCompile(`^` + filesDir + `[0-9a-f]{2}/[0-9a-f]{64}(\` + damagedSuffix + `)?$`)

// Collect runs one pass of garbage collection over files and archived changes. The caller must ensure that no backup
// to s is running. key must be the one that the backups were made with, since object names depend on it.
func Collect(ctx context.Context, s store.Store, key []byte, now time.Time) error {
	left, err := readAllManifests(ctx, s)
	if err != nil {
		return err // what cannot be read may name any file
	}
	copies, err := readCopies(ctx, s)
	if err != nil {
		return err
	}
	left = append(left, copies...)
	return errors.Join(removeChanges(ctx, s, left, now), collectFiles(ctx, s, left, key, now))
}

// collectFiles sweeps the old lists, and makes a new one of the files that the backups in left do not need.
func collectFiles(ctx context.Context, s store.Store, left []*Manifest, key []byte, now time.Time) error {
	needed := map[string]bool{}
	for _, m := range left {
		_ = m.eachFile(func(_ *Table, _ *Shard, f *File) error {
			object := ObjectOf(f.SHA256, key)
			needed[object], needed[object+damagedSuffix] = true, true
			return nil
		})
	}
	lists, err := s.List(ctx, garbageDir)
	if err != nil {
		return err
	}
	listed := map[string]bool{}
	var failure error
	for _, o := range lists {
		failure = cmp.Or(failure, sweep(ctx, s, o.Name, needed, listed, now))
	}
	files, err := s.List(ctx, filesDir)
	if err != nil {
		return err
	}
	var garbage []string
	for _, o := range files {
		if !needed[o.Name] && !listed[o.Name] && fileName.MatchString(o.Name) {
			garbage = append(garbage, o.Name)
		}
	}
	if len(garbage) == 0 {
		return failure
	}
	text, _ := json.Marshal(garbage) // plain data always marshals
	return cmp.Or(failure, putAll(ctx, s, listName(now), text))
}

func listName(made time.Time) string { return garbageDir + plan.Stamp(made) + manifestSuffix }

// readAllManifests returns the manifests that it can read, and the first error.
func readAllManifests(ctx context.Context, s store.Store) (all []*Manifest, failure error) {
	ids, failure := IDs(ctx, s)
	for _, id := range ids {
		m, err := Read(ctx, s, id)
		switch {
		case err == nil:
			all = append(all, m)
		case !errors.Is(err, store.ErrNotExist) || !isUnlisted(ctx, s, id):
			failure = cmp.Or(failure, err)
		}
	}
	return all, failure
}

// readCopies returns the manifests that an operator has copied or renamed, so that their files stay too. An encrypted
// manifest opens only under its own name. If its new name still begins with a time, that is an error.
func readCopies(ctx context.Context, s store.Store) (copies []*Manifest, _ error) {
	objects, err := s.List(ctx, manifestDir)
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		id, isJSON := strings.CutSuffix(strings.TrimPrefix(o.Name, manifestDir), manifestSuffix)
		if !isJSON || isID(id) {
			continue
		}
		_, undated := plan.Began(path.Base(id))
		m, err := readManifest(ctx, s, id)
		foreign := errors.Is(err, ErrDamaged) || (errors.Is(err, store.ErrSealed) && undated != nil)
		if err == nil {
			copies = append(copies, m)
		} else if !foreign {
			return nil, err
		}
	}
	return copies, nil
}

// isUnlisted confirms that a backup is gone. Another plan may have retired it since the last listing.
func isUnlisted(ctx context.Context, s store.Store, id string) bool {
	ids, err := IDs(ctx, s)
	return err == nil && !slices.Contains(ids, id)
}

// sweep deletes what an old list names, if it is still not needed, and then the list.
//
// It adds the names on a list of any age to listed, so that they are not put on a second list.
func sweep(ctx context.Context, s store.Store, list string, needed, listed map[string]bool, now time.Time) error {
	made, err := plan.Began(strings.TrimSuffix(path.Base(list), manifestSuffix))
	if foreign := err != nil || list != listName(made); foreign {
		return nil
	}
	text, err := readAll(ctx, s, list)
	if errors.Is(err, store.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var names []string
	if err := json.Unmarshal(text, &names); err != nil {
		return fmt.Errorf("%w: cannot parse %s (it is safe to delete): %w", ErrDamaged, list, err)
	}
	for _, name := range names {
		listed[name] = true
	}
	if now.Sub(made) < garbageAge {
		return nil
	}
	names = slices.DeleteFunc(names, func(name string) bool { return needed[name] || !fileName.MatchString(name) })
	if err := removeAll(ctx, s, names); err != nil {
		return err
	}
	return s.Remove(ctx, list)
}
