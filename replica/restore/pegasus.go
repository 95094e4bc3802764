package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
)

// importedVersion is the version given to records imported from another database system. Later writes get
// higher versions; see apply.State.Reformed.
const importedVersion = 1

// convertBytes is the size at which a batch of converted records is written.
const convertBytes = 1 << 20

// convert builds a replica's initial database from an Apache Pegasus backup, prefixing keys with their slot
// and replacing the value headers. Every replica of the shard does this independently, and gets the same
// records. An interrupted conversion starts over.
func (r *Restorer) convert(ctx context.Context, to Target) error {
	from, dir := to.From, to.Dir
	plain := store.Options{Dir: r.Stores.Dir} // Pegasus does not encrypt its backups
	at, err := plain.Open(from.URL)
	if err != nil {
		return err
	}
	t, err := pegasus.Open(ctx, at, from.Backup, from.Table)
	if err != nil {
		return err
	}
	c := &conversion{ctx: ctx, open: r.OpenForeign, slots: to.Slots, fetched: filepath.Join(dir, "fetched")}
	c.awaitSpace = to.AwaitSpace
	tmp := filepath.Join(dir, restoringDir)
	if err := errors.Join(fsys.RemoveAll(tmp), fsys.MkdirAll(dir, 0o700)); err != nil { // discard any partial conversion
		return err
	}
	if c.to, err = r.Engines.Open(tmp, engine.Options{}); err != nil {
		return err
	}
	closeEngine := sync.OnceValue(c.to.Close)
	defer func() { _ = closeEngine() }() // also close after a panic, or the next attempt would find the database locked
	for i := int32(0); i < t.Partitions && err == nil; i++ {
		to.progress(ctx, int64(i), int64(t.Partitions), fmt.Sprintf("%d partitions", t.Partitions))
		if holds(c.slots, i, t.Partitions) {
			err = c.partition(t, i)
			if from.SkipBad && errors.Is(err, errBadPartition) {
				// the backup store itself is reachable
				if _, gone := pegasus.Open(ctx, at, from.Backup, from.Table); gone == nil {
					r.Log.WithError(err).WithField("shard", to.Name).WithField("partition",
						i).Error("a partition of the backup is damaged; restoring it as empty, as requested")
					err = nil
				}
			}
			if err != nil {
				err = fmt.Errorf("partition %d: %w", i, err)
			}
		}
	}
	if err == nil {
		err = c.to.Flush()
	}
	if err = errors.Join(err, closeEngine(), fsys.RemoveAll(c.fetched)); err != nil {
		return err
	}
	r.Log.WithField("shard", to.Name).WithField("records", c.records).Info("converted the backup's records")
	return nil
}

// holds reports whether the partition with the given index may contain records in the given slots. count is the
// table's number of partitions. A partition is a contiguous slot range only if count is a power of two;
// otherwise all partitions must be read.
func holds(slots key.Slots, index, count int32) bool {
	if count&(count-1) != 0 || count > key.SlotCount {
		return true
	}
	p := key.PartitionSlots(index, count)
	return p.From < slots.To && slots.From < p.To
}

// errBadPartition marks a backup partition whose files are missing or damaged.
var errBadPartition = errors.New("partition is incomplete or damaged")

// A conversion holds the state of convert. Partitions are downloaded and read one at a time, so only one of
// them uses temporary disk space.
type conversion struct {
	ctx     context.Context
	open    func(dir string) (engine.Foreign, error)
	began   time.Time // when work on the current batch started
	slots   key.Slots
	fetched string // directory of the downloaded database that is being read
	to      engine.Engine
	batch   engine.Batch
	records int

	awaitSpace func() error // see Target
}

// fetch downloads the files of a partition into c.fetched, replacing those of the previous one.
func (c *conversion) fetch(t *pegasus.Table, index int32) (*pegasus.Checkpoint, error) {
	point, err := t.Partition(c.ctx, index)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(fsys.RemoveAll(c.fetched), fsys.MkdirAll(c.fetched, 0o700)); err != nil {
		return nil, err
	}
	for _, f := range point.Files {
		out, err := fsys.Create(filepath.Join(c.fetched, f.Name))
		if err != nil {
			return nil, err
		}
		w := spaceAwareWriter{jobs.Writer(c.ctx, out), c.awaitSpace}
		if err := errors.Join(point.Fetch(c.ctx, f, w), out.Close()); err != nil {
			return nil, err
		}
	}
	return point, nil
}

// partition copies the shard's records from one partition of the backup. An error that wraps errBadPartition
// occurred before any record was copied, so the partition can be skipped cleanly.
func (c *conversion) partition(t *pegasus.Table, index int32) error {
	point, err := c.fetch(t, index)
	if errors.Is(err, backup.ErrDamaged) || errors.Is(err, store.ErrNotExist) {
		return fmt.Errorf("%w: %w", errBadPartition, err)
	}
	if err != nil {
		return err
	}
	db, err := c.open(c.fetched)
	if err != nil {
		return err
	}
	defer db.Close()
	version, err := db.OfFamily(pegasus.VersionFamily, pegasus.VersionKey)
	if err != nil {
		return err
	}
	form, err := pegasus.FormOf(version)
	if err != nil {
		return err
	}
	c.began = time.Now()
	if err := db.Each(func(k, v []byte) error { return c.record(form, uint64(point.UnixMS), k, v) }); err != nil {
		return err
	}
	return c.apply()
}

// record converts one Pegasus record, unless it is deleted or belongs to another shard. A value
// without a write time gets madeMS, the time of the checkpoint.
func (c *conversion) record(form pegasus.Form, madeMS uint64, k, stored []byte) error {
	if len(k) == 0 {
		return c.ctx.Err() // an empty key marks a write without data
	}
	v, err := form.Read(stored)
	if err != nil || v.Deleted {
		return err
	}
	if v.UnixMS == 0 {
		v.UnixMS = madeMS
	}
	placed := key.AppendPlaced(nil, k)
	if len(placed) == 0 {
		return fmt.Errorf("%w: key %x", engine.ErrCorruption, k)
	}
	if !c.slots.Owns(placed) {
		return nil
	}
	c.batch.PutHeader(placed, record.Header{Expire: v.Expire, Index: importedVersion, WriteTimeMS: v.UnixMS}, v.Data)
	if c.records++; c.batch.Size() < convertBytes {
		return nil
	}
	return c.apply()
}

func (c *conversion) apply() error {
	err := errors.Join(c.to.Apply(&c.batch), jobs.Pace(c.ctx, c.batch.Size(), c.began), c.awaitSpace())
	c.batch.Reset()
	c.began = time.Now()
	return err
}
