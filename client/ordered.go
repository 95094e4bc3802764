package client

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/zeebo/xxh3"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Keys of an ordered table are spread over its partitions by hash and are sorted only within each
// one. An operation on one key goes to one partition. Range operations visit all partitions, one
// after another, and the client merges the results, so their cost grows with the partition count.
//
// Records, index entries and sessions are different kinds of rows in the same key space. All reads
// use one range RPC, and all writes one update RPC.

// Ordered is a handle on a table of the model `ordered`, which Oxia's clients use, too. Its
// keys are text and lie in order: those with fewer slashes first, so that ["/a/", "/a//") is
// what lies directly below /a/; or by their bytes, if the table was created with
// storage.key_order=natural. Each record has a version, which writes can ask for.
//
// No write is done twice, whatever happens to servers and connections.
type Ordered struct {
	orderedExtension

	t *Table
}

// Ordered is the table as one of the model `ordered`. No other methods of t work then.
func (t *Table) Ordered() *Ordered { return &Ordered{t: t} }

func (o *Ordered) pinned() *Ordered { return o.t.Pinned().Ordered() }

var (
	// ErrVersion: the record has another version than the write asks for.
	ErrVersion = errors.New("another version")
	// ErrSessionEnded: the session that is to own a record has ended.
	ErrSessionEnded = errors.New("the session has ended")
)

// OrderedRecord is a record of an ordered table.
type OrderedRecord struct {
	Key     string
	Value   []byte
	Version int64
	// Modifications counts the writes since the record was created.
	Modifications    int64
	Created, Written time.Time
	Identity         string // of whoever wrote it, if that was told
	Ephemeral        bool   // a session owns it
	Indexes          []IndexEntry
}

// IndexEntry is a further key by which an index finds a record.
type IndexEntry struct{ Index, Key string }

// orderedWrite is a write with what options have said of it.
type orderedWrite struct {
	place   string // decides on the partition
	step    kv.Step
	session *Session
}

// WriteOption says more of a write of an ordered table.
type WriteOption func(*orderedWrite)

// IfNew makes a write fail with ErrVersion if there is such a record.
func IfNew(w *orderedWrite) { w.step.If = kv.IfNew }

// IfVersion makes a write fail with ErrVersion unless the record has this version.
func IfVersion(version int64) WriteOption { return func(w *orderedWrite) { w.step.If = version } }

// Under adds the record to a secondary index under the key k.
func Under(index, k string) WriteOption {
	return func(w *orderedWrite) {
		w.step.Indexes = append(w.step.Indexes, kv.IndexKey{Index: []byte(index), Key: key.AppendOrdered(nil, k)})
	}
}

// OwnedBy makes the record end with a session.
func OwnedBy(s *Session) WriteOption { return func(w *orderedWrite) { w.session = s } }

// By says who writes the record.
func By(identity string) WriteOption {
	return func(w *orderedWrite) { w.step.Identity = []byte(identity) }
}

// Keeping stores the given version and modification count instead of letting the server assign
// them. It is meant for tools that copy records from another store.
func Keeping(version, modifications int64) WriteOption {
	return func(w *orderedWrite) { w.step.Version, w.step.Modifications = version, modifications }
}

// With places the record in the partition of partitionKey instead of that of its own key. Read such
// a record with GetWith, and pass the same option to Delete.
func With(partitionKey string) WriteOption { return func(w *orderedWrite) { w.place = partitionKey } }

// Put writes a record and gives its version.
func (o *Ordered) Put(ctx context.Context, k string, value []byte, options ...WriteOption) (version int64, err error) {
	out, err := o.write(ctx, k, kv.Step{Act: kv.ActPut, Value: value}, options)
	return out.Stamps.Version, err
}

// Append writes a record under the next key of a sequence: the prefix, `-` and 20 digits for
// each delta, which is added to the number of the last one. Without deltas it is one more.
func (o *Ordered) Append(ctx context.Context, prefix string, value []byte, deltas []uint64, options ...WriteOption) (k string, err error) {
	if len(deltas) == 0 {
		deltas = []uint64{1}
	}
	out, err := o.write(ctx, prefix, kv.Step{Act: kv.ActAppend, Value: value, Deltas: deltas}, options)
	return string(key.AppendUnordered(nil, out.Key)), err
}

// Delete deletes a record. One that does not exist is ErrNotFound.
func (o *Ordered) Delete(ctx context.Context, k string, options ...WriteOption) error {
	_, err := o.write(ctx, k, kv.Step{Act: kv.ActRemove}, options)
	return err
}

func (o *Ordered) write(ctx context.Context, k string, s kv.Step, options []WriteOption) (kv.StepOutcome, error) {
	defer o.t.c.work.begin().end()
	if !utf8.ValidString(k) {
		return kv.StepOutcome{}, invalid(opUpdate.name, o.t.name, "the key %q is not UTF-8", k)
	}
	s.Key, s.If, s.Session, s.Version, s.Modifications = key.AppendOrdered(nil, k), kv.IfWhatever, kv.NoSession, kv.Drawn, kv.Drawn
	w := orderedWrite{place: k, step: s}
	for _, option := range options {
		option(&w)
	}
	partition, err := o.partition(ctx, w.place)
	if err == nil && w.session != nil {
		w.step.Identity = []byte(w.session.identity)
		w.step.Session, err = w.session.in(ctx, partition)
	}
	if err != nil {
		return kv.StepOutcome{}, err
	}
	return o.update(ctx, partition, w.step)
}

// DeleteRange deletes the records with keys in [from, to). It is not atomic: after an error, part
// of the range may have been deleted.
func (o *Ordered) DeleteRange(ctx context.Context, from, to string) error {
	step := kv.Step{Act: kv.ActRemoveRange, Key: key.AppendOrdered(nil, from), End: key.AppendOrdered(nil, to)}
	return o.updateEverywhere(ctx, step)
}

func (o *Ordered) updateEverywhere(ctx context.Context, step kv.Step) error {
	o = o.pinned()
	return o.everywhere(ctx, func(p placement) error {
		_, err := o.update(ctx, p, step)
		if p.index > 0 {
			return afterWrites(err)
		}
		return err
	})
}

func (o toolOrdered) SkipVersions(ctx context.Context, next int64) error {
	return o.updateEverywhere(ctx, kv.Step{Act: kv.ActSkipVersions, Version: next})
}

// placement is a partition index together with the partition count for which it is valid.
type placement struct{ index, count int32 }

// partition is that of a key, by the hash that Oxia's clients use.
func (o *Ordered) partition(ctx context.Context, k string) (placement, error) {
	s, err := o.t.routing(ctx)
	if err != nil {
		return placement{}, err
	}
	return placement{key.PartitionAt(uint16(uint32(xxh3.HashString(k))>>16), s.Count), s.Count}, nil
}

// everywhere calls do for each partition in turn and stops at the first error.
func (o *Ordered) everywhere(ctx context.Context, do func(placement) error) error {
	defer o.t.c.work.begin().end()
	s, err := o.t.routing(ctx)
	for i := int32(0); err == nil && i < s.Count; i++ {
		err = do(placement{i, s.Count})
	}
	return err
}

// callPartition runs a call at one partition. It fails if the table no longer has p.count of them.
func callPartition[T any](ctx context.Context, t *Table, spec *opSpec, p placement, rpc string, arg frame.Message, decode func(*pendingCall, []byte) (T, error)) (T, error) {
	c := prepare(t, spec, key.HashIn(uint16(key.PartitionSlots(p.index, p.count).From)), rpc, arg, decode)
	c.op.c.fixed, c.op.c.sameCount = p.index, p.count
	return c.wait(ctx)
}

var opUpdate = opSpec{name: "update", class: classWrite, write: true}

// update carries out one step. Its random id lets servers recognize a retry.
//
// That is why opUpdate may be retried after an unknown outcome. If the server completes only part
// of the step, the remainder is sent as a new update.
func (o *Ordered) update(ctx context.Context, p placement, s kv.Step) (kv.StepOutcome, error) {
	defer o.t.c.work.begin().end()
	u := kv.Update{Once: kv.Once{ID: [2]uint64{rand.Uint64(), rand.Uint64()}}, Steps: []kv.Step{s}}
	out, err := callPartition(ctx, o.t, &opUpdate, p, frame.RPCArionUpdate, &arion.UpdateRequest{Update: u.AppendTo(nil)}, decodeStep)
	if rest, more := s.Rest(&out); more && err == nil {
		out, err = o.update(ctx, p, rest)
		return out, afterWrites(err)
	}
	return out, err
}

func decodeStep(c *pendingCall, body []byte) (kv.StepOutcome, error) {
	resp := arion.NewUpdateResponse()
	if err := wire.Decode(body, resp); err != nil {
		return kv.StepOutcome{}, c.badDecode(err)
	}
	steps, err := kv.CutStepOutcomes(clone(resp.Steps))
	if err != nil || len(steps) != 1 {
		return kv.StepOutcome{}, c.badDecode(kv.ErrStamps)
	}
	return steps[0], c.unmet(steps[0].Status)
}

// unmet is the error for what kept a step from being carried out.
func (c *pendingCall) unmet(s kv.Status) error {
	e := c.describe()
	switch s {
	case kv.OK:
		return nil
	case kv.NotFound:
		e.Kind = ErrNotFound
	case kv.Unmet:
		e.Kind = ErrVersion
	case kv.NoOwner:
		e.Kind = ErrSessionEnded
	default:
		e.Kind = ErrInvalidArgument
		e.Cause = errors.New("cannot generate the next key of the sequence: its last key has more numbers than there " +
			"are deltas, or a number would overflow")
	}
	return e
}

var opRange = opSpec{name: "range", class: classScan}

// rows reads stored rows from one partition. The bounds are stored keys whose slot is a
// placeholder; the server substitutes the right one.
func (o *Ordered) rows(ctx context.Context, p placement, q *arion.RangeRequest) (*arion.RangeResponse, error) {
	return callPartition(ctx, o.t, &opRange, p, frame.RPCArionRange, q, decodeRange)
}

func decodeRange(c *pendingCall, body []byte) (*arion.RangeResponse, error) {
	resp := arion.NewRangeResponse()
	if err := wire.Decode(c.keep(body), resp); err != nil {
		return nil, c.badDecode(err)
	}
	if s := kv.Status(resp.Status); s != kv.OK && s != kv.NotFound {
		e := c.describe()
		e.Kind, e.Cause = ErrStorage, errors.New(s.String())
		return nil, e
	}
	return resp, nil
}

func recordRow(k string) []byte {
	return key.AppendOrdered(key.AppendRow(nil, 0, key.RowRecord), k)
}

func (o *Ordered) record(k []byte, row *arion.RangeRow) (OrderedRecord, error) {
	s, value, err := kv.CutStamps(row.Value)
	if err != nil {
		return OrderedRecord{}, &Error{Op: opRange.name, Table: o.t.name, Partition: -1, Kind: ErrProtocol, Cause: err}
	}
	r := OrderedRecord{
		Key: string(key.AppendUnordered(nil, k)), Value: value, Version: s.Version, Modifications: s.Modifications,
		Created: time.UnixMilli(int64(s.CreatedMS)), Written: time.UnixMilli(row.WriteTimeMs), Identity: string(s.Identity), Ephemeral: s.Session != kv.NoSession,
	}
	for _, x := range s.Indexes {
		r.Indexes = append(r.Indexes, IndexEntry{string(x.Index), string(key.AppendUnordered(nil, x.Key))})
	}
	return r, nil
}

// Get reads a record. One that does not exist is ErrNotFound.
func (o *Ordered) Get(ctx context.Context, k string) (OrderedRecord, error) {
	return o.GetWith(ctx, k, k)
}

// GetWith is Get for a record that was written With another key.
func (o *Ordered) GetWith(ctx context.Context, k, partitionKey string) (OrderedRecord, error) {
	defer o.t.c.work.begin().end()
	p, err := o.partition(ctx, partitionKey)
	if err != nil {
		return OrderedRecord{}, err
	}
	return o.get(ctx, p, key.AppendOrdered(nil, k))
}

func (o *Ordered) get(ctx context.Context, p placement, ordered []byte) (OrderedRecord, error) {
	resp, err := o.rows(ctx, p, &arion.RangeRequest{Lower: append(key.AppendRow(nil, 0, key.RowRecord), ordered...)})
	switch {
	case err != nil:
		return OrderedRecord{}, err
	case len(resp.Rows) == 0:
		return OrderedRecord{}, &Error{Op: "get", Table: o.t.name, Partition: p.index, Kind: ErrNotFound}
	}
	return o.record(ordered, resp.Rows[0])
}

// Comparison says which neighbour of a key Nearest finds.
type Comparison int

// The comparisons.
const (
	Floor   Comparison = iota // the largest key that is not above
	Ceiling                   // the smallest that is not below
	Lower                     // the largest below
	Higher                    // the smallest above
)

// Nearest reads the record next to a key. If there is none it is ErrNotFound.
func (o *Ordered) Nearest(ctx context.Context, k string, by Comparison) (OrderedRecord, error) {
	bound := recordRow(k)
	if by == Floor || by == Higher {
		bound = append(bound, 0) // the next key that there can be
	}
	if by == Floor || by == Lower {
		return o.edge(ctx, key.AppendRow(nil, 0, key.RowRecord), bound, true)
	}
	return o.edge(ctx, bound, key.RowEnd(0, key.RowRecord), false)
}

// Last reads the record with the largest key below another; an empty one is no bound. If
// there is none it is ErrNotFound.
func (o *Ordered) Last(ctx context.Context, below string) (OrderedRecord, error) {
	if below == "" {
		return o.edge(ctx, key.AppendRow(nil, 0, key.RowRecord), key.RowEnd(0, key.RowRecord), true)
	}
	return o.Nearest(ctx, below, Lower)
}

// edge reads the first or the last record of a range, of all partitions.
func (o *Ordered) edge(ctx context.Context, lower, upper []byte, last bool) (OrderedRecord, error) {
	o = o.pinned()
	var best *arion.RangeRow
	err := o.everywhere(ctx, func(p placement) error {
		resp, err := o.rows(ctx, p, &arion.RangeRequest{Lower: lower, Upper: upper, Reverse: last, MaxRows: 1, MaxBytes: pageBytes})
		if err == nil && len(resp.Rows) > 0 && (best == nil || (bytes.Compare(resp.Rows[0].Key, best.Key) > 0) == last) {
			best = resp.Rows[0]
		}
		return err
	})
	switch {
	case err != nil:
		return OrderedRecord{}, err
	case best == nil:
		return OrderedRecord{}, &Error{Op: "nearest", Table: o.t.name, Partition: -1, Kind: ErrNotFound}
	}
	return o.record(best.Key, best)
}

const (
	pageRows  = 500
	pageBytes = 1 << 20
)

// Scan gives the records from a key on and below another, in order; an empty end is no end.
// It reads page by page, and is not a view of one moment. An error is the last it gives.
func (o *Ordered) Scan(ctx context.Context, from, to string) iter.Seq2[OrderedRecord, error] {
	upper := recordRow(to)
	if to == "" {
		upper = key.RowEnd(0, key.RowRecord)
	}
	return func(yield func(OrderedRecord, error) bool) {
		o.merge(ctx, recordRow(from), upper, func(_ placement, row *arion.RangeRow) bool {
			r, err := o.record(row.Key, row)
			return yield(r, err) && err == nil
		}, func(err error) { yield(OrderedRecord{}, err) })
	}
}

// Index finds records by the keys that they were written Under.
type Index struct {
	o    *Ordered
	name string
}

// Index is a handle on an index, which need not be made.
func (o *Ordered) Index(name string) Index { return Index{o, name} }

// Scan returns the records whose keys in the index lie in [from, to), ordered by those keys; an
// empty to is no bound. Each entry costs a further read of its record, and is skipped if the record
// has been deleted or has left that entry in between.
func (x Index) Scan(ctx context.Context, from, to string) iter.Seq2[OrderedRecord, error] {
	lower, upper := key.AppendIndex(nil, 0, x.name, key.AppendOrdered(nil, from)), key.AppendIndexEnd(nil, 0, x.name)
	if to != "" {
		upper = key.AppendIndex(nil, 0, x.name, key.AppendOrdered(nil, to))
	}
	return func(yield func(OrderedRecord, error) bool) {
		o := x.o.pinned()
		o.merge(ctx, lower, upper, func(p placement, row *arion.RangeRow) bool {
			by, k, err := key.DecodeIndex(row.Key)
			var r OrderedRecord
			if err == nil {
				r, err = o.get(ctx, p, k)
			}
			entry := IndexEntry{x.name, string(key.AppendUnordered(nil, by))}
			if errors.Is(err, ErrNotFound) || err == nil && !slices.Contains(r.Indexes, entry) {
				return true // deleted or changed since
			}
			return yield(r, err) && err == nil
		}, func(err error) { yield(OrderedRecord{}, err) })
	}
}

// pages is how far a scan is in one partition.
type pages struct {
	placement
	rows []*arion.RangeRow
	next []byte // the bound to go on from; nil: there is no more
}

// merge gives the rows of all partitions in order, until take returns false.
//
// It buffers one page per partition, and so has to read from every partition before it can deliver
// the first row. fail is called at most once and ends the merge.
func (o *Ordered) merge(ctx context.Context, lower, upper []byte, take func(placement, *arion.RangeRow) bool, fail func(error)) {
	o = o.pinned()
	var all []*pages
	if err := o.everywhere(ctx, func(p placement) error {
		all = append(all, &pages{placement: p, next: lower})
		return nil
	}); err != nil {
		fail(err)
		return
	}
	for {
		var first *pages
		for _, p := range all {
			if err := o.fill(ctx, p, upper); err != nil {
				fail(err)
				return
			}
			if len(p.rows) > 0 && (first == nil || bytes.Compare(p.rows[0].Key, first.rows[0].Key) < 0) {
				first = p
			}
		}
		if first != nil && ctx.Err() != nil { // the buffered pages need no request that would notice it
			fail(o.t.queryError(&opRange, ctx.Err()))
			return
		}
		if first == nil || !take(first.placement, first.rows[0]) {
			return
		}
		first.rows = first.rows[1:]
	}
}

// fill fetches the next page of a partition if its buffer is empty. Servers keep no state for this
// scan: it resumes at the last key plus a zero byte, which is the smallest key after it.
func (o *Ordered) fill(ctx context.Context, p *pages, upper []byte) error {
	for len(p.rows) == 0 && p.next != nil { // only the server knows which bound is the larger
		resp, err := o.rows(ctx, p.placement, &arion.RangeRequest{Lower: p.next, Upper: upper, MaxRows: pageRows, MaxBytes: pageBytes})
		if err != nil {
			return err
		}
		if p.rows = resp.Rows; !resp.More || len(p.rows) == 0 {
			p.next = nil
			return nil
		}
		last := p.rows[len(p.rows)-1].Key
		p.next = append(append(bytes.Clone(p.next[:key.RowPrefixLen]), last...), 0)
	}
	return nil
}
