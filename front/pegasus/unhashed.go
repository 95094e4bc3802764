package pegasus

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// A record with an empty hash key is placed by the hash of its sort key, so the records of that one hash
// key lie all over the table, while clients address calls about it to partition 0. Reads gather them from
// every shard. A write is carried out where its records lie, if that is one shard: it must be atomic.

const (
	// unhashedExamined is how many records a page of a gathering looks at. Few of them are returned.
	unhashedExamined = 100_000
	// gatherTime bounds a gathering, which reads the whole table. Clients have given up by then.
	gatherTime = 5 * time.Second
)

// errGatherTime ends a gathering, whose partial result says nothing: the least sort key may come last.
var errGatherTime = errors.New("the table is too large to gather the records of the empty hash key")

// nothing is the query by which a read of the empty hash key passes the gate before it is gathered.
func nothing() kv.Query { return &kv.Range{} }

// asksUnhashed reports whether the request is a multi_get of the empty hash key, as far as it is decoded.
func (c *recordRequest) asksUnhashed() bool { return c.multi != nil && c.multi.HashKey.Len() == 0 }

// gather answers a multi_get or sortkey_count of the empty hash key in the background.
func (c *recordRequest) gather() {
	t, ok := c.records.gate.Addressed(c.Who(), c.AppID)
	if !ok {
		c.Fail(code.ObjectNotFound)
		return
	}
	c.detach(func(c *recordRequest) {
		g := gathering{recordRequest: c, table: &t, until: time.Now().Add(gatherTime)}
		if c.kind.op == load.SortKeyCount {
			g.count()
		} else {
			g.multiGet()
		}
	})
}

// gathering is one read of the empty hash key.
type gathering struct {
	*recordRequest
	table *gate.Addressed
	until time.Time
}

// statusError carries the status of a page that could not be read.
type statusError int32

func (e statusError) Error() string { return "a page of records could not be read" }

// each gives f the pages of a range, from one shard after the other.
func (g *gathering) each(q kv.Range, f func(*rrdb.ReadCursorResponse) error) error {
	q.Unhashed = &kv.SortKeys{}
	for cursor := cursorOf(g.table.Table.ID, 0, &q); len(cursor.Lower) > 0; {
		if time.Now().After(g.until) {
			return errGatherTime
		}
		page, err := g.readPage(g.table, cursor)
		if err != nil {
			return err
		}
		if page.Error != 0 {
			return statusError(page.Error)
		}
		if err := f(page); err != nil {
			return err
		}
		cursor.Lower = page.Rest
	}
	return nil
}

// status converts the error of a gathering. If that is a refusal, it sends it and returns false.
func (g *gathering) status(err error) (int32, bool) {
	failed, isStatus := errors.AsType[statusError](err)
	switch {
	case err == nil || isStatus:
		return int32(failed), true
	case errors.Is(err, errGatherTime):
		return int32(code.StatusTimedOut), true
	case gate.Elsewhere(err):
		g.Fail(code.ObjectNotFound)
	default:
		g.Fail(kvcode.CodeOf(err))
	}
	return 0, false
}

func (g *gathering) count() {
	reply := CountReply(g.origin(), kv.Rows{})
	err := g.each(kv.Range{Span: spanOf(key.AllSlots)}, func(page *rrdb.ReadCursorResponse) error {
		if page.KvCount != nil {
			reply.Count += int64(*page.KvCount)
		}
		return nil
	})
	if status, ok := g.status(err); ok {
		if reply.Error = status; status != 0 {
			reply.Count = -1
		}
		g.Reply(reply)
	}
}

func (g *gathering) multiGet() {
	reply := &rrdb.MultiGetResponse{AppID: g.AppID, PartitionIndex: g.PartitionIndex, Server: g.records.server}
	q, err := multiGetOf(g.recordRequest, key.AllSlots)
	var found gathered
	switch q := q.(type) {
	case *kv.Lookup:
		found = gathered{want: q.Want, afford: g.Afford}
		err = g.lookUp(q, &found)
	case *kv.Range:
		found = gathered{want: q.Want, afford: g.Afford, among: q.Unhashed, reverse: q.Reverse}
		err = g.each(kv.Range{Span: q.Span, SortKeys: q.SortKeys, Want: kv.Want{As: keyValues, NoValues: q.NoValues}}, found.add)
		if q.Reverse {
			slices.Reverse(found.records)
		}
	}
	status, ok := g.status(err)
	if !ok {
		return
	}
	if reply.Error = status; status == 0 {
		if reply.Kvs = found.records; found.cut {
			reply.Error = int32(code.StatusIncomplete)
		}
	}
	g.Reply(reply)
}

// lookUp reads the records of some keys one by one.
func (g *gathering) lookUp(q *kv.Lookup, found *gathered) error {
	for _, stored := range q.Keys {
		one := kv.Range{Span: kv.Span{Lower: stored, Upper: upTo(stored, true)}, Want: kv.Want{As: keyValues, NoValues: q.NoValues}}
		if err := g.each(one, found.add); err != nil || found.cut {
			return err
		}
	}
	return nil
}

// gathered is the records of a multi_get so far, within its limits.
type gathered struct {
	want    kv.Want
	afford  func(bytes int) bool
	among   *kv.SortKeys // nil for named keys, which stay in the order of the request
	reverse bool

	records []*rrdb.KeyValue // by sort key, descending if reverse
	cut     bool             // a limit has left records out
	paid    int              // bytes that afford has granted
}

// add merges a page, and drops the records behind the one that reaches a limit.
func (s *gathered) add(page *rrdb.ReadCursorResponse) error {
	for _, r := range page.Kvs {
		if _, sortKey, err := key.Decode(r.Key.Bytes()); err == nil && (s.among == nil || s.among.Has(sortKey)) {
			// Copied, or one record would keep its whole page in memory.
			s.records = append(s.records, &rrdb.KeyValue{Key: base.BlobOf(bytes.Clone(sortKey)), Value: base.BlobOf(bytes.Clone(r.Value.Bytes()))})
		}
	}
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
		size += bytesIn(s.records[n : n+1])
	}
	s.cut = s.cut || n < len(s.records)
	s.records = slices.Delete(s.records, n, len(s.records))
	if !s.afford(size - s.paid) {
		return kv.ErrBusy
	}
	s.paid = max(s.paid, size)
	return nil
}

// placeUnhashed takes over a write to the empty hash key that the addressed shard has refused for its
// records, and reports whether it did. No route would help the client, which would try until its timeout.
func (c *recordRequest) placeUnhashed(refusal error) bool {
	if c.kind.write == nil || !errors.Is(refusal, kv.ErrForeign) {
		return false
	}
	w, _ := c.Write() // nil if it cannot be decoded
	m, ok := w.(*kv.Mutate)
	if !ok || len(m.HashKey) > 0 || !m.Valid() {
		return false
	}
	t, ok := c.records.gate.Addressed(c.Who(), c.AppID)
	if !ok {
		return false
	}
	hash := key.Hash(nil, m.Mutations[0].SortKey)
	shard := c.records.gate.ShardAt(t.Table.ID, key.SlotOf(hash)).Slots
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
	hop := gate.Hop{Request: c.request(), TableName: t.Table.Name, Slot: key.SlotOf(hash)}
	hop.Table = t.Table.ID
	c.records.newCall(c.Request, c.kind).startForward(hop)
	return true
}
