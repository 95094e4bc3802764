package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// This file has the pass of an import that writes. While one batch is being written, a second goroutine parses the
// next. Only the first goroutine writes records and rejects, so both stay in the order of the file.

// A batchWriter writes a batch, and counts its records.
type batchWriter func(ctx context.Context, batch *importBatch) error

// run passes the batches of all files to write. --max_errors is checked between batches, so the last batch
// may exceed the limit.
func (m *importer) run(ctx context.Context, write batchWriter) error {
	defer m.bar.End()
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	for next := m.read(ctx); ; {
		batch, before := next, m.state
		if batch.err == nil && !batch.last {
			reading.Go(func() { next = m.read(ctx) })
		}
		err := m.step(ctx, batch, write)
		if err == nil || m.path == "" || m.unreadable { // otherwise a resumed run finds these rejects again
			err = cmp.Or(err, m.writeRejects())
		}
		if err != nil {
			m.state = before // a resumed run reads and counts this batch again
			return err
		}
		if batch.last {
			if more, err := m.advance(); !more {
				return err
			}
			next = m.read(ctx)
		}
		if m.maxErrors > 0 && m.state.Rejected >= m.maxErrors {
			return fmt.Errorf("%s rejected, see %s; raise --max_errors to allow more",
				plural.Count(m.state.Rejected, "record"), m.rejectsPath)
		}
		reading.Wait()
	}
}

// step imports one batch. After an error the counters include part of the batch, and the caller must reset
// them.
func (m *importer) step(ctx context.Context, batch *inputBatch, write batchWriter) error {
	for _, bad := range batch.rejects {
		if err := m.reject(bad); err != nil {
			return err
		}
	}
	if batch.err != nil {
		m.unreadable = batch.unreadable
		return batch.err
	}
	if m.state.Plan.ReplacesKeys && !m.dry {
		if err := m.removeRemains(ctx, batch); err != nil {
			return err
		}
	}
	if err := write(ctx, &batch.importBatch); err != nil {
		return err
	}
	m.state.Records += int64(batch.read)
	m.state.Expired += batch.expired
	m.bar.Add(int64(batch.read), 0)
	if batch.part > 0 {
		m.bar.SetPart(min(0.99, (float64(m.state.FilesDone)+batch.part)/float64(len(m.files))))
	}
	return nil
}

// read returns the next batch of the current file. It runs beside step, so it must not use m.state.
func (m *importer) read(ctx context.Context) *inputBatch {
	batch := newInputBatch(m.batchSize)
	// sleep before reading, because TTLs start when a record is read
	batch.err = cli.Sleep(ctx, m.pace.Wait(0))
	now := time.Now().Add(m.clockAhead) // take the time before reading, or a one-second TTL could appear expired
	for inKey := false; inKey || (batch.read < m.batchSize && batch.bytes < importBatchBytes); batch.read++ {
		batch.err = cmp.Or(batch.err, ctx.Err())
		if batch.err != nil {
			return batch
		}
		r, err := m.in.Next()
		if errors.Is(err, io.EOF) {
			batch.last = true
			break
		}
		if m.options.NoTTL {
			r.Expires, r.Hash, r.Permanent = time.Time{}, nil, false
		}
		if inKey = r.KeyGoesOn; r.BeginsKey {
			batch.wholeKeys = append(batch.wholeKeys, r.HashKey)
			batch.bytes += len(r.HashKey)
		}
		switch bad, malformed := errors.AsType[*transfer.Malformed](err); {
		case malformed:
			batch.addReject(rejectedRow{Malformed: bad})
		case err != nil:
			batch.unreadable, batch.err = true, fmt.Errorf("%s: %w", m.in.name, err)
			return batch
		case m.cannotMerge(r):
			batch.addReject(rejectedRecord(r, m.in.Line(), errNoObject))
		case hasExpired(r.Expires, now):
			batch.expired++
		default:
			m.expiry.apply(&r)
			batch.add(r, m.in.Line())
		}
	}
	m.pace.Wait(batch.read)
	batch.distinct = batch.hasDistinctKeys()
	batch.part = m.in.part()
	return batch
}

// writeInOrder is the batchWriter of an import. Records with equal keys take effect in the order of the file.
func (m *importer) writeInOrder(ctx context.Context, batch *importBatch) error {
	if m.options.Replaces() {
		return m.write(ctx, batch)
	}
	for _, round := range batch.rounds() {
		if err := m.write(ctx, round); err != nil {
			return err
		}
	}
	return nil
}

// write writes a batch to the table. Records that are invalid or too large go to the rejects file; any other
// failure stops the import. If several records have the same key, the last one that the table accepts wins.
func (m *importer) write(ctx context.Context, batch *importBatch) error {
	last, replaced := batch.splitRepeats()
	refused, err := m.target(ctx, last.records)
	if err != nil {
		return err
	}
	m.state.Written += int64(len(batch.records) - len(refused))
	for _, i := range slices.Sorted(maps.Keys(refused)) {
		if err := m.reject(rejectedRecord(last.records[i], last.lines[i], refused[i])); err != nil {
			return err
		}
		if earlier := replaced[i]; earlier != nil {
			m.state.Written -= int64(len(earlier.records))
			if err := m.write(ctx, earlier); err != nil {
				return err
			}
		}
	}
	return nil
}
