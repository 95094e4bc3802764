package pegasus

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strconv"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/key"
)

const (
	loadInfoName     = "bulk_load_info"
	loadMetadataName = "bulk_load_metadata"
)

// Load is a folder that pegasus-spark has written for a bulk load:
//
//	ROOT/CLUSTER/TABLE/bulk_load_info
//	                  /PARTITION/bulk_load_metadata, and the table files of RocksDB that it lists
type Load struct {
	// TableID and Partitions are those of the table for which it was made.
	TableID    int32 `json:"app_id"`
	Partitions int32 `json:"partition_count"`

	dir string
	at  store.Store
}

// OpenLoad reads the folder dir of a store; empty is the store itself. Errors wrap store.ErrNotExist or
// backup.ErrDamaged, or come from the store.
func OpenLoad(ctx context.Context, s store.Store, dir string) (*Load, error) {
	l, name := &Load{dir: dir, at: s}, path.Join(dir, loadInfoName)
	if !filepath.IsLocal(name) {
		return nil, fmt.Errorf("%w: %s", store.ErrNotExist, name)
	}
	if err := read(ctx, s, name, l); err != nil {
		return nil, err
	}
	if n := l.Partitions; n < 1 || n > key.SlotCount || n&(n-1) != 0 {
		return nil, fmt.Errorf("%w: %s: partition_count must be a power of two between 1 and %[4]d (got %[3]d)",
			backup.ErrDamaged, name, n, key.SlotCount)
	}
	return l, nil
}

// Partition lists the files of a partition, of which there may be none.
func (l *Load) Partition(ctx context.Context, index int32) (*Checkpoint, error) {
	return readFiles(ctx, l.at, path.Join(l.dir, strconv.Itoa(int(index))), loadMetadataName)
}
