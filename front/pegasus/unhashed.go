package pegasus

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// A record with an empty hash key is placed by the hash of its sort key. Such records are therefore spread
// over the whole table, although clients send all requests for the empty hash key to partition 0. Reads
// gather the records from every shard. A write must be atomic, so it is forwarded only if all of its records
// are in a single shard.

const (
	// unhashedExamined is the number of records that one page of a gathering examines. Usually only a few of
	// them have an empty hash key.
	unhashedExamined = 100_000
	// gatherTime is the timeout for a gathering, which scans the whole table. Clients have timed out by then.
	gatherTime = 5 * time.Second
)

// The "nothing" function returns a query for an empty range. A read of the empty hash key first sends this query
// through the gate, so that the gate's checks run before the records are collected from all shards.
func nothing() kv.Query { return &kv.Range{} }

// asksUnhashed reports whether the request is a multi_get for the empty hash key. It returns false if the
// request has not been decoded yet.
func (c *recordRequest) asksUnhashed() bool { return c.multi != nil && c.multi.HashKey.Len() == 0 }

// gather serves a multi_get or sortkey_count for the empty hash key in the background, by reading from all
// shards.
func (c *recordRequest) gather() {
	t, ok := c.records.router.Addressed(c.Who(), c.AppID)
	if !ok {
		c.Fail(code.ObjectNotFound)
		return
	}
	c.detach(func(c *recordRequest) {
		g := gathering{recordRequest: c, table: &t, until: time.Now().Add(gatherTime)}
		read := g.multiGet
		if c.kind.op == load.SortKeyCount {
			read = g.count
		}
		if err := read(); err != nil {
			c.failHop(err)
		}
	})
}

// gathering is a read that collects the records with an empty hash key from all shards.
type gathering struct {
	*recordRequest
	table *route.Addressed
	until time.Time
}

// each reads range q from each shard in turn, and calls f with the row count after each page. It returns
// kv.Late if the scan does not finish within gatherTime. A partial result would be useless, because the
// smallest sort key may be in the last shard.
func (g *gathering) each(q kv.Range, f func(count int) error) (kv.Status, error) {
	q.Unhashed, q.Open, q.KeyFrom, q.MaxExamined = &kv.SortKeys{}, true, key.SlotLen, unhashedExamined
	if q.MaxRows = g.records.limits.ScanRows; q.As != nil {
		q.MaxBytes = g.records.limits.ScanBytes
	}
	if !time.Now().Before(g.until) {
		return kv.Late, nil
	}
	for rows, err := range g.pages(g.table, &q, gate.Further) {
		if err == nil {
			err = f(rows.Count)
		}
		if err != nil || rows.Status != kv.Incomplete {
			return rows.Status, err
		}
		if !time.Now().Before(g.until) {
			break
		}
	}
	return kv.Late, nil
}

func (g *gathering) count() error {
	reply := reads.CountReply(g.origin(), kv.Rows{})
	status, err := g.each(kv.Range{Span: reads.SpanOf(key.AllSlots)}, func(count int) error {
		reply.Count += int64(count)
		return nil
	})
	if reply.Error = kvcode.StatusOf(status); status != kv.OK {
		reply.Count = -1
	}
	if err == nil {
		g.Reply(reply)
	}
	return err
}

func (g *gathering) multiGet() error {
	q, err := multiGetOf(g.recordRequest, key.AllSlots)
	found, status := &gathered{afford: g.Afford}, kv.OK
	read := func(span kv.Span, sortKeys kv.Filter) (kv.Status, error) {
		return g.each(kv.Range{Span: span, SortKeys: sortKeys, Want: kv.Want{As: kv.Collector(found.add), NoValues: found.want.NoValues}}, found.trim)
	}
	switch q := q.(type) {
	case *kv.Lookup:
		found.want = q.Want
		for i := 0; i < len(q.Keys) && err == nil && status == kv.OK && !found.cut; i++ {
			status, err = read(kv.Span{Lower: q.Keys[i], Upper: reads.UpTo(q.Keys[i], true)}, kv.Filter{})
		}
	case *kv.Range:
		found.want, found.among, found.reverse = q.Want, q.Unhashed, q.Reverse
		if status, err = read(q.Span, q.SortKeys); q.Reverse {
			slices.Reverse(found.records)
		}
	}
	switch {
	case err != nil:
		return err
	case status != kv.OK:
		found.records = nil
	case found.cut:
		status = kv.Incomplete
	}
	g.Reply(&rrdb.MultiGetResponse{Error: kvcode.StatusOf(status), Kvs: found.records, AppID: g.AppID, PartitionIndex: g.PartitionIndex, Server: g.records.server})
	return nil
}

// gathered accumulates the records of a multi_get across shards, and keeps them within the request's limits.
type gathered struct {
	want    kv.Want
	afford  func(bytes int) bool
	among   *kv.SortKeys // nil if the request lists its keys; those stay in request order
	reverse bool

	records []*rrdb.KeyValue // ordered by sort key, descending if reverse is set
	cut     bool             // records were dropped because of a limit
	paid    int              // bytes already reserved with afford
}

func (s *gathered) add(encoded []byte, r *kv.Record) {
	if _, sortKey, err := key.Decode(encoded); err == nil && (s.among == nil || s.among.Has(sortKey)) {
		s.records = append(s.records, &rrdb.KeyValue{Key: base.BlobOf(bytes.Clone(sortKey)), Value: base.BlobOf(bytes.Clone(r.Value))})
	}
}

// trim merges the latest page into the sorted records, and drops all records after the one that reaches the
// row or byte limit.
func (s *gathered) trim(int) error {
	if s.among != nil {
		slices.SortFunc(s.records, func(a, b *rrdb.KeyValue) int {
			if s.reverse {
				a, b = b, a
			}
			return bytes.Compare(a.Key.Bytes(), b.Key.Bytes())
		})
	}
	n, size := 0, 0
	for ; n < len(s.records) && n < s.want.MaxRows && size < s.want.MaxBytes; n++ {
		size += s.records[n].Key.Len() + s.records[n].Value.Len()
	}
	s.cut = s.cut || n < len(s.records)
	s.records = slices.Delete(s.records, n, len(s.records))
	if !s.afford(size - s.paid) {
		return kv.ErrBusy
	}
	s.paid = max(s.paid, size)
	return nil
}

// placeUnhashed handles a write to the empty hash key that the addressed shard rejected because the records
// belong to another shard. It forwards the write, or fails it if the records span several shards, and reports
// whether it took over the request. Refreshing its routes would not help the client, which would retry until
// it timed out.
func (c *recordRequest) placeUnhashed(refusal error) bool {
	if c.kind.write == nil || !errors.Is(refusal, kv.ErrForeign) {
		return false
	}
	w, _ := c.Write() // nil if the request is malformed
	m, ok := w.(*kv.Mutate)
	if !ok || len(m.HashKey) > 0 || !m.Valid() {
		return false
	}
	t, ok := c.records.router.Addressed(c.Who(), c.AppID)
	if !ok {
		return false
	}
	hash := key.Hash(nil, m.Mutations[0].SortKey)
	shard := c.records.router.ShardAt(t.Table.ID, key.SlotOf(hash)).Slots
	outside := func(sortKey []byte) bool { return !shard.Has(key.SlotOf(key.Hash(nil, sortKey))) }
	switch {
	case !shard.Valid():
		return false
	case m.If.Test != kv.NoTest && outside(m.If.SortKey), slices.ContainsFunc(m.Mutations, func(m kv.Mutation) bool { return outside(m.SortKey) }):
		c.Written(kv.Outcome{Status: kv.Invalid})
		return true
	case c.Reroutes || !c.Afford(forwardBytes+len(c.Args)):
		return false
	}
	c.PartitionIndex, c.PartitionHash = key.PartitionAt(key.SlotOf(hash), t.Partitions), hash
	r := c.request()
	r.Table, r.Slots = t.Table.ID, t.Slots(c.PartitionIndex)
	c.records.newCall(c.Request, c.kind).startForward(r, t.Table)
	return true
}
