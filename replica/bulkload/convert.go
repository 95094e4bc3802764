package bulkload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// partition is one partition of the source, with the files that pegasus-spark wrote for it.
type partition struct {
	*pegasus.Checkpoint
	index int32
	slots key.Slots
}

// convert downloads the source files and rewrites them as table files in dir, ready for ingestion.
// The contents depend only on the source, the load and the plan, so all replicas produce the same.
//
// Partitions are processed in slot order, so each can be sorted on its own. Every file starts a new
// sort run, because the sorter relies on the key order within a file.
func (j *job) convert(ctx context.Context, dir string) (command.Load, error) {
	partitions, err := j.list(ctx)
	if err != nil {
		return command.Load{}, err
	}
	scratch, err := fsys.Create(filepath.Join(dir, "runs"))
	if err != nil {
		return command.Load{}, err
	}
	defer func() { _ = fsys.Remove(scratch.Name()) }()
	defer scratch.Close()
	j.paced = time.Now()
	out := j.newOutput(ctx, dir)
	defer out.records.close()
	defer out.changes.close()
	s := sorter{scratch: guardedFile{scratch, out.goOn}, limit: sortBytes}
	for _, p := range partitions {
		for _, f := range p.Files {
			if err := cmp.Or(j.goOn(ctx, 0), s.spill()); err != nil {
				return command.Load{}, err
			}
			if err := j.read(ctx, dir, p, f, s.add); err != nil {
				return command.Load{}, fmt.Errorf("file %s of partition %d: %w", f.Name, p.index, err)
			}
			j.update(func(s *ops.ReplicaLoad) {
				s.DoneBytes += f.Size
				jobs.Progress(ctx, s.DoneBytes, s.Bytes)
			})
		}
		if err := s.drain(out.add); err != nil {
			return command.Load{}, err
		}
	}
	return out.finish()
}

// newOutput prepares the output tables. Write time and default expiry derive from the start of the
// load and not from the local clock, which would differ between replicas.
func (j *job) newOutput(ctx context.Context, dir string) *output {
	h := record.Header{Index: j.plan.Version, WriteTimeMS: j.Load.StartMS}
	if j.Load.DefaultTTL > 0 {
		h.Expire = record.SecondsAt(j.Load.StartMS + 1000*uint64(j.Load.DefaultTTL))
	}
	return &output{
		records: table{path: filepath.Join(dir, shard.StagedRecords), shard: j.Shard},
		changes: table{path: filepath.Join(dir, shard.StagedChanges), shard: j.Shard},
		header:  h, goOn: func(bytes int) error { return j.goOn(ctx, bytes) }, entry: command.Load{Plan: j.plan},
	}
}

var errDiskLow = fmt.Errorf(
	"%w: a bulk load must leave free space of at least 2 x replica.disk_low_water", kv.ErrNoSpace)

// goOn precedes a write of so many bytes, and paces the conversion. It returns an error if that must
// stop, because it was cancelled or is using up disk space that client writes need.
func (j *job) goOn(ctx context.Context, bytes int) error {
	if j.runner.o.DiskLow() || j.Disk != nil && j.Disk.Low() {
		return errDiskLow
	}
	err := jobs.Pace(ctx, bytes, j.paced)
	j.paced = time.Now()
	return err
}

// guardedFile calls goOn before each WriteAt. Checking between files would not do, as one source
// file may exceed the free space.
type guardedFile struct {
	fsys.File
	goOn func(bytes int) error
}

func (f guardedFile) WriteAt(b []byte, offset int64) (int, error) {
	if err := f.goOn(len(b)); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, offset)
}

// list finds the partitions of the source that overlap the shard, in slot order. It goes by the
// source's partition count, which need not match how the table is sharded now.
func (j *job) list(ctx context.Context) (all []partition, err error) {
	at, err := j.runner.o.Open(j.Load.URL)
	if err != nil {
		return nil, err
	}
	l, err := pegasus.OpenLoad(ctx, at, j.Load.Dir)
	if err != nil {
		return nil, err
	}
	size := int64(0)
	for left := j.plan.Slots; left.Valid(); left.From = all[len(all)-1].slots.To {
		index := key.PartitionAt(uint16(left.From), l.Partitions)
		folder, err := l.Partition(ctx, index)
		if err != nil {
			return nil, err
		}
		for _, f := range folder.Files {
			size += f.Size
		}
		all = append(all, partition{folder, index, key.PartitionSlots(index, l.Partitions)})
	}
	j.update(func(s *ops.ReplicaLoad) { s.Bytes, s.DoneBytes = size, 0 })
	return all, nil
}

// read fetches a file into dir, checks it, and hands the shard's records to visit.
//
// The file comes from outside the cluster. Each record is checked, including those of other shards:
// the sorter relies on their order, and one that lies in the wrong partition would otherwise be
// left out in silence. Errors for such defects are fatal for the load.
func (j *job) read(ctx context.Context, dir string, p partition, f pegasus.File, visit visitor) error {
	local, err := fsys.Create(filepath.Join(dir, "fetched"))
	if err != nil {
		return err
	}
	defer func() { _ = fsys.Remove(local.Name()) }()
	to := io.NewOffsetWriter(guardedFile{local, func(bytes int) error {
		j.paced = time.Now() // waiting for the store is no work
		return j.goOn(ctx, bytes)
	}}, 0)
	if err := errors.Join(p.Fetch(ctx, f, to), local.Close()); err != nil {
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
		case len(stored) == 0:
			return fmt.Errorf("%w: key %.64q is malformed", backup.ErrDamaged, encoded)
		case !p.slots.Owns(stored):
			return fmt.Errorf("%w: key %.64q does not belong to this partition", backup.ErrDamaged, encoded)
		case len(v.Data) > j.MaxValueSize || len(encoded) > setting.LargestValue:
			return fmt.Errorf("%w: key %.64q has a value of %d bytes, see %s", kv.ErrTooLarge, encoded, len(v.Data), setting.MaxValueSize)
		case v.Deleted || !j.plan.Slots.Owns(stored) || ctx.Err() != nil:
			return ctx.Err()
		}
		return visit(stored, v.Data, v.Expire)
	})
}
