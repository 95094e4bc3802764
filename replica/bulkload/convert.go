package bulkload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// file is a table file of RocksDB with records of one partition.
type file struct {
	pegasus.File
	folder    *pegasus.Checkpoint
	partition int32
	slots     key.Slots // of the partition
	// position is the partition's first slot, then the place of the file in its list. It does not
	// depend on the shard, so it holds after a split.
	position uint64
}

// list finds the files that may have records of the shard, in the order of their positions.
func (j *job) list(ctx context.Context) (files []file, bytes int64, err error) {
	at, err := j.runner.o.Open(j.Load.URL)
	if err != nil {
		return nil, 0, err
	}
	l, err := pegasus.OpenLoad(ctx, at, j.Load.Dir)
	if err != nil {
		return nil, 0, err
	}
	for left := j.Shard.Slots(); left.Valid(); {
		index := key.PartitionAt(uint16(left.From), l.Partitions)
		folder, err := l.Partition(ctx, index)
		if err != nil {
			return nil, 0, err
		}
		slots := key.PartitionSlots(index, l.Partitions)
		for i, f := range folder.Files {
			files, bytes = append(files, file{f, folder, index, slots, uint64(slots.From)<<32 | uint64(i)}), bytes+f.Size
		}
		left.From = slots.To
	}
	return files, bytes, nil
}

// read fetches a file, checks it, and hands its records to visit, which may not keep them.
func (j *job) read(ctx context.Context, f *file, visit func(stored, value []byte, expire uint32) error) error {
	if err := os.MkdirAll(j.runner.o.Dir, 0o700); err != nil {
		return err
	}
	local, err := os.CreateTemp(j.runner.o.Dir, "*.sst")
	if err != nil {
		return err
	}
	defer os.Remove(local.Name())
	if err := errors.Join(f.folder.Fetch(ctx, f.File, local), local.Close()); err != nil {
		return err
	}
	var stored []byte
	return j.runner.o.ReadTable(local.Name(), func(encoded, value []byte) error {
		if len(stored) > 0 && bytes.Compare(stored[key.SlotLen:], encoded) >= 0 {
			return fmt.Errorf("%w: key %.64q is out of order", backup.ErrDamaged, encoded)
		}
		stored = key.AppendPlaced(stored[:0], encoded)
		v, err := pegasus.Form(j.Load.DataVersion).Read(value)
		switch {
		case err != nil:
			return err
		case !f.slots.Owns(stored):
			return fmt.Errorf("%w: key %.64q is not of this partition", backup.ErrDamaged, encoded)
		case len(v.Data) > j.MaxValueSize || len(encoded) > setting.LargestValue:
			return fmt.Errorf("%w: key %.64q has a value of %d bytes, see %s", kv.ErrTooLarge, encoded, len(v.Data), setting.MaxValueSize)
		case v.Deleted || ctx.Err() != nil:
			return ctx.Err()
		}
		return visit(stored, v.Data, v.Expire)
	})
}
