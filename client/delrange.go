package client

import (
	"context"
	"errors"
	"io"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/subbatch"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// DelRange is ClearRange, and first counts the records of the range by reading their keys. It gives that
// number, or with an error the number that is known to be deleted.
func (t *Table) DelRange(ctx context.Context, hashKey []byte, r Range) (int64, error) {
	return waitOrCancel(ctx, t.DelRangeAsync(ctx, hashKey, r))
}

// DelRangeAsync is DelRange without waiting.
func (t *Table) DelRangeAsync(ctx context.Context, hashKey []byte, r Range) *Deferred[int64] {
	d, err := t.newRangeDelete(hashKey, r)
	if err != nil {
		return rejected[int64](t.c, err)
	}
	return writeInBackground(ctx, t, d.counted)
}

// ClearRange deletes a range of the records of a hash key in one atomic step, whose time does not grow
// with the range.
//
// A range with a filter is read and deleted page by page instead: each page is one atomic step, the whole is
// not. So is any range on Apache Pegasus. A filter needs both its type and a pattern that is not empty;
// without either it would select every record.
func (t *Table) ClearRange(ctx context.Context, hashKey []byte, r Range) error {
	defer t.c.work.begin().end()
	d, err := t.newRangeDelete(hashKey, r)
	if err != nil {
		return err
	}
	_, err = d.clear(ctx, 0)
	return err
}

// ClearRangeAsync is ClearRange without waiting.
func (t *Table) ClearRangeAsync(ctx context.Context, hashKey []byte, r Range) *Deferred[struct{}] {
	d, err := t.newRangeDelete(hashKey, r)
	if err != nil {
		return rejected[nothing](t.c, err)
	}
	return writeInBackground(ctx, t, func(ctx context.Context) (nothing, error) {
		_, err := d.clear(ctx, 0)
		return nothing{}, err
	})
}

var opDelRange = opSpec{name: "del-range", class: classWrite, write: true}

const (
	// deletedAtOnce is the size of a page of keys that is deleted by naming them.
	deletedAtOnce = 100
	// countedAtOnce is the size of a page of keys that is only counted.
	countedAtOnce = 3000
)

// rangeDelete is a range that is to be deleted. It owns its bytes.
type rangeDelete struct {
	t       *Table
	hashKey []byte
	r       Range
}

func (t *Table) newRangeDelete(hashKey []byte, r Range) (*rangeDelete, error) {
	if f := r.Filter; (f.Type == NoFilter) != (len(f.Pattern) == 0) {
		return nil,
			invalid(opDelRange.name, t.name, "a filter needs both a type and a pattern; omit both to delete the whole range")
	}
	r = r.owned()
	return &rangeDelete{t: t.Pinned(), hashKey: clone(hashKey), r: r}, checkKey(opDelRange.name, t.name, hashKey, true)
}

// counted counts the range and deletes it. A short range is deleted by its keys, which any server can do.
func (d *rangeDelete) counted(ctx context.Context) (int64, error) {
	if d.r.Filter.Type != NoFilter {
		return d.paged(ctx)
	}
	var n int64
	var few []Row
	err := d.eachPage(ctx, countedAtOnce, func(rows []Row) error {
		if n += int64(len(rows)); n <= deletedAtOnce {
			few = append(few, rows...)
		}
		return nil
	})
	switch {
	case err != nil || n == 0:
		return 0, err
	case n > deletedAtOnce:
		return d.clear(ctx, n)
	}
	err = d.remove(ctx, few)
	if errors.Is(err, ErrTooLarge) { // the records have too many index entries to be deleted by name
		return d.clear(ctx, n)
	}
	if err != nil {
		return 0, err
	}
	return n, nil
}

// clear deletes the range with one write and returns n, or deletes it page by page and returns that count.
func (d *rangeDelete) clear(ctx context.Context, n int64) (int64, error) {
	if d.r.Filter.Type != NoFilter {
		return d.paged(ctx)
	}
	from, to := d.r.Start, d.r.Stop
	if d.r.StartExclusive {
		from = append(clone(from), 0)
	}
	if d.r.StopInclusive && len(to) > 0 {
		to = append(clone(to), 0)
	}
	// A server that would have to visit each record rejects a lazy write as invalid.
	txn := kv.Txn{HashKey: d.hashKey, Lazy: true, Then: []kv.Mutation{{Kind: kv.KindRemoveRange, SortKey: from, Value: to}}}
	request := &arion.TxnRequest{Txn: txn.AppendTo(nil)}
	_, err := prepare(d.t, &opDelRange, key.Hash(d.hashKey, nil), frame.RPCArionTxn, request, decodeTxn).wait(ctx)
	switch {
	case errors.Is(err, ErrNotSupported), errors.Is(err, ErrInvalidArgument):
		return d.paged(ctx)
	case err != nil:
		return 0, err
	}
	return n, nil
}

// paged alternates between reading a page of keys and deleting them.
func (d *rangeDelete) paged(ctx context.Context) (n int64, err error) {
	err = d.eachPage(ctx, deletedAtOnce, func(rows []Row) error {
		removed, err := subbatch.Write(rows, ErrTooLarge, func(some []Row) error { return d.remove(ctx, some) })
		n += int64(removed)
		return err
	})
	if n > 0 && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		err = &Error{Op: opDelRange.name, Table: d.t.name, Partition: -1, Kind: kindOfLocal(ctx.Err()), Cause: ctx.Err(), Unknown: true}
	}
	if n > 0 {
		err = afterWrites(err)
	}
	return n, err
}

func (d *rangeDelete) eachPage(ctx context.Context, size int, visit func([]Row) error) error {
	s := d.t.Scan(d.hashKey, d.r, ScanOptions{NoValue: true, PageSize: size})
	defer s.Close()
	for {
		rows, err := s.NextPage(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(rows)
		}
		if err != nil {
			return err
		}
	}
}

func (d *rangeDelete) remove(ctx context.Context, rows []Row) error {
	keys := make([][]byte, len(rows))
	for i := range rows {
		keys[i] = rows[i].SortKey
	}
	_, err := d.t.multiDel(d.hashKey, keys).wait(ctx)
	return err
}
