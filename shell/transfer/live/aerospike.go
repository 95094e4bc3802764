package live

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
)

// The unit of progress is an Aerospike partition. Each round asks the source which node is the
// master of which partition, scans the pending ones in small groups, and checkpoints a group once
// all its records are written. A failed group is scanned again from its start, which is safe
// because each write replaces a whole record.
//
// The copy is not a snapshot, and it does not carry over deletions.

// Aerospike copies a namespace of a running cluster into a table of model bins, as a client of both.
type Aerospike struct {
	From AerospikeCluster
	To   *client.Table
	// Set, unless empty, is the only one that is copied.
	Set string
	// Since leaves out records that were last written before it.
	Since time.Time
	// PerSecond bounds the records that are read; 0 = no limit.
	PerSecond int
	// Done are the partitions that are copied, by an earlier run as well. Keep is told when they grow.
	Done []uint16
	Keep func(done []uint16) error
	// Copied is told of records that were written, Refused of each record, index or script that
	// the table does not take. No two of the three functions run at once.
	Copied  func(records int)
	Refused func(what string, why error)

	// mu guards pending and Done while scans run, and serializes the callbacks.
	mu      sync.Mutex
	pending [aerospike.Partitions]bool
}

const (
	// scansAtOnce is few: the source serves its own clients meanwhile.
	scansAtOnce = 4
	// scanPartitions are read by one scan, and again if it fails.
	scanPartitions = 32
	// A write has at most about so many records and bytes.
	restoreRecords = 500
	restoreBytes   = 4 << 20
	// scanTimeout only ends scans whose server hangs: one with a filter may be silent for long.
	scanTimeout = 6 * time.Hour
	// After so many retries without progress, a second apart, the copy gives up.
	idleRounds = 15
)

// Records copies the records of all partitions that are not in Done. After a transient error it
// fetches the partition map again, so partitions that have moved are read from their new masters.
// It returns nil even if records were refused; Refused is told of those.
func (a *Aerospike) Records(ctx context.Context) error {
	for p := range a.pending {
		a.pending[p] = !slices.Contains(a.Done, uint16(p))
	}
	return a.repeat(ctx, a.round)
}

// repeat runs rounds until one ends without a transient error. Only rounds that finish no partition
// count towards giving up, so a copy that takes hours survives any number of short outages.
func (a *Aerospike) repeat(ctx context.Context, round func(context.Context) error) error {
	for idle := 0; ; idle++ {
		before := a.pending
		err := round(ctx)
		if a.pending != before {
			idle = 0
		}
		if !transient(err) || idle == idleRounds {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

func transient(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrTimeout) || errors.Is(err, client.ErrBusy)
}

// round scans the pending partitions at their current masters. The first failure cancels the other
// scans. It returns nil only if no partition is pending any more.
func (a *Aerospike) round(ctx context.Context) error {
	masters, unreached := a.From.masters(ctx)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(scansAtOnce)
	for _, s := range a.plan(masters) {
		group.Go(func() error { return a.copyPartitions(ctx, s) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if p := slices.Index(a.pending[:], true); p >= 0 {
		return errors.Join(fmt.Errorf("%w: no Aerospike node reports that it has partition %d", client.ErrUnavailable, p),
			unreached)
	}
	return nil
}

type partitionScan struct {
	node       aerospikePeer
	partitions []uint16
}

// plan groups the pending partitions by master into scans. Scans are ordered by their first
// partition, so that those running at once tend to go to different nodes. A partition without a
// master is left out, and round reports it.
func (a *Aerospike) plan(masters map[uint16]aerospikePeer) (scans []*partitionScan) {
	last := map[aerospikePeer]*partitionScan{}
	for p := range uint16(aerospike.Partitions) {
		node, known := masters[p]
		if !known || !a.pending[p] {
			continue
		}
		if s := last[node]; s == nil || len(s.partitions) == scanPartitions {
			last[node] = &partitionScan{node: node}
			scans = append(scans, last[node])
		}
		last[node].partitions = append(last[node].partitions, p)
	}
	return scans
}

// copyPartitions copies one group over its own pair of connections. A partition with a rejected
// record is finished for this run but is not added to Done, so a resumed run tries it again.
func (a *Aerospike) copyPartitions(ctx context.Context, s *partitionScan) error {
	from, err := a.From.connect(ctx, s.node)
	if err != nil {
		return err
	}
	defer from.Close()
	w := restorer{Aerospike: a, incomplete: map[uint16]bool{}}
	if w.to, err = a.To.Bins(ctx); err != nil {
		return err
	}
	defer w.to.Close()
	scanning, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	what := client.BinScan{Partitions: s.partitions, Set: a.Set, Filter: writtenSince(a.Since), PerSecond: (a.PerSecond + scansAtOnce - 1) / scansAtOnce}
	if err := from.ScanPartitions(scanning, what, func(r *client.BinRecord) error { return w.add(ctx, r) }); err != nil {
		return err
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range s.partitions {
		if a.pending[p] = false; !w.incomplete[p] {
			a.Done = append(a.Done, p)
		}
	}
	return a.Keep(a.Done)
}

// writtenSince is the expression [>=, [last update], nanoseconds] in MessagePack.
func writtenSince(t time.Time) []byte {
	if t.IsZero() {
		return nil
	}
	return binary.BigEndian.AppendUint64([]byte{0x93, 4, 0x91, 66, 0xd3}, uint64(t.UnixNano()))
}

// restorer writes the records of one scan.
type restorer struct {
	*Aerospike
	to         *client.Bins
	records    []*client.BinRecord
	bytes      int
	incomplete map[uint16]bool // partitions with a refused record, which the next run reads again
}

// add buffers a record and writes a full batch. The scan is not read meanwhile, so a slow target
// slows the source down and memory stays bounded.
func (w *restorer) add(ctx context.Context, r *client.BinRecord) error {
	switch {
	case len(r.Digest) != aerospike.DigestLen:
		return fmt.Errorf("%w: Aerospike sent a record without a digest", client.ErrProtocol)
	case r.Set == aerospike.MonitorSet: // of a transaction that is under way there
		return nil
	}
	w.records = append(w.records, r)
	for _, bin := range r.Bins {
		w.bytes += len(bin.Name) + len(bin.Value)
	}
	if len(w.records) < restoreRecords && w.bytes < restoreBytes {
		return nil
	}
	return w.flush(ctx)
}

// flush writes the buffered records. Those that the table rejects as too large or invalid are
// reported and skipped. Any other error fails the scan.
func (w *restorer) flush(ctx context.Context) error {
	refused, err := w.to.Restore(ctx, w.records)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, r := range w.records {
		switch err := refused[i]; {
		case errors.Is(err, client.ErrTooLarge), errors.Is(err, client.ErrInvalidArgument):
			w.incomplete[uint16(aerospike.PartitionOf(r.Digest))] = true
			w.Refused(fmt.Sprintf("record %x of set %q", r.Digest, r.Set), err)
		case err != nil:
			return err
		}
	}
	w.Copied(len(w.records) - len(refused))
	w.records, w.bytes = w.records[:0], 0
	return nil
}
