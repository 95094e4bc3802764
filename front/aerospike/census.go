package aerospike

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/load"
)

// Histograms and index statistics are not updated on each write. When a tool requests them, the node scans
// the records of its replicas. This scan is called a census. Monitoring tools poll frequently, so a large
// table is scanned in the background, with pauses between scans. Record counts are handled separately, in
// counts.go.

const (
	// censusWait is how long a request waits for counts. It is less than the clients' timeout of one second.
	censusWait = 700 * time.Millisecond
	// quickCensus is the maximum duration of a census that is cheap enough to repeat for every request.
	quickCensus = 200 * time.Millisecond
	// A census that takes longer than quickCensus is followed by a pause of censusRest times its duration.
	censusRest = 20
)

var errCounting = errors.New("the records are still being counted; try again later")

// counts holds the statistics that a census collected from one replica. It is immutable once the census has
// finished.
type counts struct {
	of       inventory.Held // the replica's state before the census
	expiring uint64
	indexes  map[bins.Index]*indexCounts
	ttls     linearHistogram
	sizes    linearHistogram
	logSizes logHistogram
}

// current reports whether c is still up to date for replica r and the given indexes, so that r does not need
// to be scanned again.
func (c *counts) current(r inventory.Held, indexes []setting.Index) bool {
	uncounted := func(x setting.Index) bool { return c.indexes[x.Index] == nil }
	return c.of.Applied == r.Applied && c.expiring == 0 && !slices.ContainsFunc(indexes, uncounted)
}

// census is the result of scanning this node's replicas of one table.
type census struct {
	replicas []*counts
	err      error
	ended    time.Time
	took     time.Duration
}

// censuses runs and caches the census of each table on this node.
type censuses struct {
	perTable[cached.Value[census]]
	closed  atomic.Bool
	working sync.RWMutex // read-locked while a census is running
}

func (c *censuses) close() {
	c.closed.Store(true)
	c.working.Lock()
	defer c.working.Unlock()
}

// countedReplica holds a replica's latest statistics, and whether the replica is the leader.
type countedReplica struct {
	*counts
	leads bool
}

// count returns the statistics of all local replicas of a table, which are collected by a scan called a census.
// The time argument is when the client sent its request, and count prefers a census that started after that
// time. If no such census finishes by asked.Add(wait), count uses the previous census.
func (f *Front) count(table int32, asked time.Time, wait time.Duration) ([]countedReplica, error) {
	value, held := f.censusOf(table), f.held(table)
	last := value.Last()
	switch _, complete := last.of(held); {
	case complete && last.took > quickCensus && time.Since(last.ended) < censusRest*last.took:
	case complete && last.took > censusWait: // the census would not finish in time
		value.Peek(0)
	default:
		ctx, cancel := context.WithDeadline(context.Background(), asked.Add(wait))
		defer cancel()
		_, _ = value.Fresh(ctx, time.Since(asked)) // on timeout, use the previous census
		last = value.Last()
	}
	all, complete := last.of(held)
	if last.err != nil || !complete {
		return nil, cmp.Or(last.err, errCounting)
	}
	return all, nil
}

func (f *Front) held(table int32) []inventory.Held {
	return slices.DeleteFunc(f.o.Inventory.Held(setting.ModelBins), func(r inventory.Held) bool { return r.Table != table })
}

// The "of" method returns the statistics for each of the given replicas. Its second result is false if any of
// the replicas is missing from the census, for example after a split.
func (c *census) of(held []inventory.Held) (all []countedReplica, complete bool) {
	for _, r := range held {
		found := countsOf(c.replicas, r)
		if found == nil {
			return nil, false
		}
		all = append(all, countedReplica{found, r.Leads})
	}
	return all, true
}

func countsOf(all []*counts, r inventory.Held) *counts {
	if i := slices.IndexFunc(all, func(c *counts) bool { return c.of.Group == r.Group && c.of.Slots == r.Slots }); i >= 0 {
		return all[i]
	}
	return nil
}

func (f *Front) censusOf(table int32) *cached.Value[census] {
	return f.censuses.of(f.o.Inventory, table, func() *cached.Value[census] {
		value := new(cached.Value[census])
		value.Fetch = func() (census, error) {
			began := time.Now()
			all, err := f.takeCensus(f.held(table), value.Last().replicas)
			return census{replicas: all, err: err, ended: time.Now(), took: time.Since(began)}, nil
		}
		return value
	})
}

// takeCensus scans the given replicas and returns their statistics. The second argument holds the statistics
// from the previous census, which are reused for each replica that cannot have changed since then.
func (f *Front) takeCensus(held []inventory.Held, before []*counts) (all []*counts, err error) {
	f.censuses.working.RLock()
	defer f.censuses.working.RUnlock()
	worker := &session{front: f, who: auth.Server, remote: f.o.Address}
	err = errors.New("internal error; see the server log")
	defer panics.Contain("aerospike", nil)
	for _, r := range held {
		found := countsOf(before, r)
		if found == nil || !found.current(r, f.o.Inventory.Indexes(r.Table)) {
			c := &counter{anyCaller: anyCaller{session: worker}}
			if err := c.run(r); err != nil {
				return nil, fmt.Errorf("failed to count the records: %w", err)
			}
			found = &c.counts
		}
		all = append(all, found)
	}
	return all, nil
}

// counter scans one replica, leader or follower, for a census. It is the gate.Caller for each page of the
// scan.
type counter struct {
	anyCaller
	counts
	pass    gate.Pass
	rest    kv.Range // the range that remains to be scanned
	page    kv.Rows  // status and continuation of the last page
	nowSec  int64    // seconds since key.EpochUnix
	damaged bool
}

func (c *counter) run(r inventory.Held) error {
	f := c.session.front
	c.counts = counts{of: r, ttls: newLinearHistogram(ttlBuckets, 1), sizes: newLinearHistogram(sizeBuckets, sizeStep)}
	c.indexes = map[bins.Index]*indexCounts{}
	for _, x := range f.o.Inventory.Indexes(r.Table) {
		c.indexes[x.Index] = newIndexCounts()
	}
	c.pass.Bind(f.o.Gate, c)
	c.rest = kv.Range{Where: c.note}
	c.rest.Lower, c.rest.Upper = r.Slots.Bounds()
	for rows, err := range c.rest.Pages(c.readPage) {
		switch {
		case err != nil:
			return err
		case c.damaged:
			return row.ErrMalformed
		case rows.Status != kv.OK && rows.Status != kv.Incomplete:
			return queryError(statusCodes[rows.Status])
		}
	}
	return nil
}

func (c *counter) readPage() (kv.Rows, error) {
	if c.session.front.censuses.closed.Load() {
		return kv.Rows{}, errStopped
	}
	c.nowSec = time.Now().Unix() - key.EpochUnix
	c.session.running.Add(1)
	c.pass.Enter(gate.Request{Op: load.Scan, Table: c.of.Table, Model: setting.ModelBins, Slots: c.of.Slots, Stale: true, Stage: gate.Free, Who: c.session.who}, time.Now())
	c.session.running.Wait()
	return c.page, c.refusal
}

// Query implements gate.Caller.
func (c *counter) Query(key.Slots) (kv.Query, error) { return new(c.rest), nil }

// Rows implements gate.Caller.
func (c *counter) Rows(rows kv.Rows) {
	c.page = kv.Rows{Status: rows.Status, Next: slices.Clone(rows.Next)}
	rows.Release()
}

// note adds a record to the statistics. It is used as the scan's filter, and always returns false so that the
// page stays empty.
func (c *counter) note(_ []byte, rec *kv.Record) bool {
	var size bins.Size
	r, err := row.Decode(rec.Value)
	if err != nil || !size.AddBins(r.Bins) {
		c.damaged = true
		return false
	}
	bytes := uint64(size.Total(len(r.Set), len(r.UserKey), rec.Expire != 0))
	c.sizes.add(bytes, 1)
	c.logSizes.add(bytes)
	if rec.Expire != 0 {
		c.expiring++
		c.ttls.add(uint64(max(int64(r.Expiry(rec.Expire))-c.nowSec, 0)), 1)
	}
	for x, counted := range c.indexes {
		counted.add(&x, &r)
	}
	return false
}
