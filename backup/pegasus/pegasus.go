// Package pegasus reads the files of Apache Pegasus: those for bulk loads, see Load, and backups:
//
//	ROOT/[POLICY/]BACKUP_ID/backup_info
//	                       /TABLE_APPID/meta/app_metadata
//	                       /TABLE_APPID/PARTITION/current_checkpoint
//	                       /TABLE_APPID/PARTITION/chkpt_HOST_PORT/backup_metadata, and what it lists
//
// A backup is named by its folder, ROOT/[POLICY/]BACKUP_ID. A name always has a slash (see Is), so a
// folder at the top of the store is ./BACKUP_ID, and the store itself is ./ alone.
package pegasus

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // it is what Pegasus has
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
)

const (
	infoName       = "backup_info" // written last
	tableName      = "meta/app_metadata"
	currentName    = "current_checkpoint"
	checkpointName = "backup_metadata"
)

// Is reports whether a backup is one of Pegasus: ours have no slash in their names.
func Is(id string) bool { return strings.Contains(id, "/") }

// List finds the backups in a place, the oldest first.
//
// Backups may lie at any depth, so it lists the whole store. One without a backup_info is
// unfinished and left out. If that file is unreadable, the backup is listed with Trouble set.
func List(ctx context.Context, s store.Store) ([]plan.Summary, error) {
	objects, err := s.List(ctx, "")
	if err != nil {
		return nil, err
	}
	var all []plan.Summary
	for _, o := range objects {
		dir, name := path.Split(o.Name)
		if name != infoName {
			continue
		}
		b := plan.Summary{ID: path.Clean(dir), Cluster: strings.Split(dir, "/")[0]}
		if !Is(b.ID) { // the store begins at ROOT or below it
			b.ID, b.Cluster = "./"+strings.TrimSuffix(dir, "/"), ""
		}
		var info struct {
			End int64 `json:"end_time_ms"`
		}
		if err := read(ctx, s, o.Name, &info); err != nil {
			b.Trouble, b.Unread = err.Error(), !backup.IsDamage(err)
		}
		b.Ended = time.UnixMilli(info.End)
		tables := map[string]int64{}
		for _, f := range objects {
			if rest, ok := strings.CutPrefix(f.Name, dir); ok && strings.Contains(rest, "/") {
				tables[strings.Split(rest, "/")[0]] += f.Size
			}
		}
		for folder, size := range tables {
			if i := strings.LastIndexByte(folder, '_'); i > 0 {
				b.Tables, b.Bytes = append(b.Tables, plan.TableSummary{Name: folder[:i], Bytes: size}), b.Bytes+size
			}
		}
		slices.SortFunc(b.Tables, func(a, b plan.TableSummary) int { return cmp.Compare(a.Name, b.Name) })
		all = append(all, b)
	}
	slices.SortStableFunc(all, func(a, b plan.Summary) int { return a.Ended.Compare(b.Ended) })
	return all, nil
}

// Table describes a table in a backup, as its app_metadata does.
type Table struct {
	ID         int32             `json:"app_id"`
	Name       string            `json:"app_name"`
	Partitions int32             `json:"partition_count"`
	Replicas   int32             `json:"max_replica_count"`
	Envs       map[string]string `json:"envs"` // Pegasus leaves them out

	dir string
	at  store.Store
}

// Open finds a table of a backup. Errors wrap store.ErrNotExist or backup.ErrDamaged, or come
// from the store.
func Open(ctx context.Context, s store.Store, id, table string) (*Table, error) {
	if !filepath.IsLocal(id) {
		return nil, fmt.Errorf("%w: %q is not a valid backup ID", store.ErrNotExist, id)
	}
	if whole, err := s.Has(ctx, path.Join(id, infoName)); err != nil {
		return nil, err
	} else if !whole {
		return nil,
			fmt.Errorf("%w: backup %s is incomplete: %s, which is written last, is missing", store.ErrNotExist, id, infoName)
	}
	prefix := path.Join(id, table+"_")
	objects, err := s.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		dir, ok := strings.CutSuffix(o.Name, "/"+tableName)
		if !ok || !isFolderOf(path.Base(dir), table) {
			continue
		}
		t := &Table{dir: dir, at: s}
		if err := read(ctx, s, o.Name, t); err != nil {
			return nil, err
		}
		if t.Name != table || dir != prefix+strconv.Itoa(int(t.ID)) || t.Partitions < 1 || t.Replicas < 1 {
			return nil, fmt.Errorf("%w: %s has unexpected content: it describes table %s_%d with %d partitions",
				backup.ErrDamaged, o.Name, t.Name, t.ID, t.Partitions)
		}
		return t, nil
	}
	return nil, fmt.Errorf("%w: backup %s has no table %q", store.ErrNotExist, id, table)
}

// isFolderOf reports whether only an id follows the table's name. The prefix "users_" also matches
// "users_old_7", which belongs to another table.
func isFolderOf(folder, table string) bool {
	_, err := strconv.Atoi(strings.TrimPrefix(folder, table+"_"))
	return err == nil
}

// Checkpoint lists the files of one partition, in a backup or in a bulk load. Their names have been
// checked to be plain, so they are safe to join to a local directory.
type Checkpoint struct {
	UnixMS int64  `json:"checkpoint_timestamp"`
	Files  []File `json:"files"`

	dir string
	at  store.Store
}

// File describes one file of a Checkpoint. MD5 is in lower-case hex.
type File struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	MD5  string `json:"md5"`
}

// Partition finds the database of a partition.
func (t *Table) Partition(ctx context.Context, index int32) (*Checkpoint, error) {
	dir := path.Join(t.dir, strconv.Itoa(int(index)))
	name, err := text(ctx, t.at, path.Join(dir, currentName))
	if err != nil {
		return nil, err
	}
	return readFiles(ctx, t.at, path.Join(dir, strings.TrimSpace(string(name))), checkpointName)
}

// readFiles reads the list of the files in a folder.
func readFiles(ctx context.Context, s store.Store, dir, list string) (*Checkpoint, error) {
	c := &Checkpoint{dir: dir, at: s}
	if err := read(ctx, s, path.Join(dir, list), c); err != nil {
		return nil, err
	}
	for _, f := range c.Files {
		if path.Base(f.Name) != f.Name || !filepath.IsLocal(f.Name) {
			return nil, fmt.Errorf("%w: %s lists the invalid file name %q", backup.ErrDamaged, path.Join(dir, list), f.Name)
		}
	}
	return c, nil
}

// Fetch copies a file, and fails if it is not the one that was put there.
//
// Size and MD5 are checked only at the end, so after an error the caller must discard what was
// written.
func (c *Checkpoint) Fetch(ctx context.Context, f File, to io.Writer) error {
	r, err := c.at.Get(ctx, path.Join(c.dir, f.Name))
	if err != nil {
		return err
	}
	defer r.Close()
	sum := md5.New() //nolint:gosec // as above
	n, err := io.Copy(io.MultiWriter(to, sum), io.LimitReader(store.Stoppable(ctx, r), f.Size+1))
	if err == nil && (n != f.Size || hex.EncodeToString(sum.Sum(nil)) != f.MD5) {
		err = fmt.Errorf("%w: the size or checksum of %s does not match its metadata", backup.ErrDamaged,
			path.Join(c.dir, f.Name))
	}
	return err
}

func text(ctx context.Context, s store.Store, name string) ([]byte, error) {
	r, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(r, maxText))
	return b, errors.Join(err, r.Close())
}

// maxText bounds descriptions: one of a partition names a few hundred files.
const maxText = 64 << 20

func read(ctx context.Context, s store.Store, name string, into any) error {
	b, err := text(ctx, s, name)
	if err == nil && json.Unmarshal(b, into) != nil {
		err = fmt.Errorf("%w: %s", backup.ErrDamaged, name)
	}
	return err
}
