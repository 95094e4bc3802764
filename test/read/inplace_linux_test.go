//go:build cgo

package read_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// Each read of these tests runs twice at one moment: in place and compiled, and then plainly over RocksDB's iterator.
// An engine may choose the length of its batches, so the second run gets those of the first. All else must be equal.

const (
	shopOrders = 4000
	shopNowSec = 1000
)

// shop is a shard of orders that changes at random.
type shop struct {
	t       *testing.T
	rnd     *rand.Rand
	dir     string
	engine  *gaps.Engine
	selects []kv.Select
	// fault, unless nil, takes the place of one call of Consume in each read.
	fault func(c engine.Consumer, k, value []byte) bool

	batches           []int // of the read at hand
	countdown         int   // rows until it is disturbed
	consumed, directs int   // rows and pages of all reads
}

func newShop(t *testing.T, rnd *rand.Rand, directAfter int) *shop {
	c := rocks.DefaultConfig()
	c.DirectAfter, c.DirectCheckEvery = directAfter, 7
	o, err := rocks.NewOpener(c)
	require.NoError(t, err)
	s := &shop{t: t, rnd: rnd, dir: t.TempDir()}
	e, err := o.Open(s.dir, engine.Options{Misread: func(err error) { t.Error(err) }})
	require.NoError(t, err)
	s.engine = gaps.Over(e)
	t.Cleanup(func() { require.NoError(t, errors.Join(s.engine.Close(), o.Close())) })
	s.write(0, shopOrders, 1)
	require.NoError(t, e.Flush())
	for _, q := range []query.Query{
		{Where: "total = 7"},
		{Where: `total > 5 or status = "s1"`, Fields: []string{"total"}},
		{Where: "total < 50", Reverse: true, HashKey: []byte("c1")},
		{Where: "total < 50", HashKey: []byte("c2")},
		{Where: "total != 3", SortKeyPrefix: []byte("01"), NoValue: true},
		{OrderBy: []string{"total"}, Limit: 5},
		{Aggregates: []string{"sum(total)"}},
		{Where: "total > 20", GroupBy: []string{"status"}, Aggregates: []string{"count(*)", "max(note)"}},
	} {
		s.selects = append(s.selects, firstRequest(t, q))
	}
	count := s.selects[0]
	count.Mode = kv.SelectCount
	s.selects = append(s.selects, count)
	return s
}

// firstRequest returns what a client would send for a query.
func firstRequest(t *testing.T, q query.Query) (first kv.Select) {
	var once sync.Once
	q.Scan = q.HashKey == nil
	run, err := query.New(query.Table{
		Layout: new(query.Layout),
		Describe: func(context.Context) (query.Description, error) {
			return query.Description{Number: 1}, nil
		},
		Ask: func(_ context.Context, s *kv.Select) (query.Answer, error) {
			once.Do(func() { first = *s })
			return query.Answer{}, errors.ErrUnsupported
		},
	}, q)
	require.NoError(t, err)
	if q.Aggregates != nil {
		_, err = run.Groups(t.Context())
	} else {
		_, _, err = run.Page(t.Context())
	}
	require.ErrorIs(t, err, errors.ErrUnsupported)
	return first
}

func shopKey(n int) []byte {
	return key.AppendStored(nil, fmt.Append(nil, "c", n/400), fmt.Appendf(nil, "%05d", n))
}

// write changes some orders. A few get a malformed key or document, a long key, an expiry or a long header.
func (s *shop) write(first, count, step int) {
	var b engine.Batch
	for i := range count {
		k, h := shopKey((first+i*step)%shopOrders), record.Header{Index: s.rnd.Uint64N(10)}
		note := strings.Repeat(fmt.Sprint(s.rnd.Uint32()), s.rnd.IntN(50))
		value := fmt.Appendf(nil, `{"status":"s%d","total":%d,"note":%q}`, s.rnd.IntN(5), s.rnd.IntN(100), note)
		switch s.rnd.IntN(100) {
		case 0:
			k[key.SlotLen] = 0x7f
		case 1:
			value = value[:len(value)-1]
		case 2:
			k = append(k, note...)
		case 3:
			h.Expire = shopNowSec + s.rnd.Uint32N(3)
		case 4:
			h.Origin.Table = 1
		}
		b.PutHeader(k, h, value)
	}
	require.NoError(s.t, s.engine.Apply(&b))
}

// disturb writes, deletes, flushes, merges, or takes the tables out of the page cache. The last three make RocksDB
// take over a walk.
func (s *shop) disturb() {
	first := s.rnd.IntN(shopOrders)
	switch s.rnd.IntN(12) {
	case 0, 1:
		require.NoError(s.t, s.engine.Flush())
	case 2:
		require.NoError(s.t, s.engine.Compact(s.t.Context(), engine.CompactOptions{}))
	case 3:
		s.eachTable(func(fd int) { require.NoError(s.t, unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED)) })
	case 4, 5:
		var b engine.Batch
		for n := range s.rnd.IntN(60) {
			b.Delete(shopKey(first + n))
		}
		require.NoError(s.t, s.engine.Apply(&b))
	default:
		s.write(first, 100, 1+s.rnd.IntN(40))
	}
}

func (s *shop) eachTable(visit func(fd int)) {
	paths, err := filepath.Glob(filepath.Join(s.dir, "*.sst"))
	require.NoError(s.t, err)
	for _, path := range paths {
		if f, err := os.Open(path); err == nil { // otherwise a merge has removed it
			visit(int(f.Fd()))
			f.Close()
		}
	}
}

// awaitView returns once walks are direct.
func (s *shop) awaitView() {
	s.eachTable(func(fd int) {
		_, err := unix.Preadv2(fd, [][]byte{{0}}, 0, unix.RWF_NOWAIT)
		if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOSYS) {
			s.t.Skip("this file system cannot tell what is in the page cache")
		}
	})
	require.Eventually(s.t, func() bool {
		it, err := s.engine.NewIter(engine.IterOptions{Upper: key.StoredEnd, Direct: true})
		if err != nil {
			return false
		}
		defer it.Close()
		var p engine.Page
		return it.Next(1, 1, &p) == nil && p.Direct
	}, time.Minute, time.Millisecond)
}

// limit returns no limit half of the time.
func (s *shop) limit(most int) int { return s.rnd.IntN(2) * s.rnd.IntN(most) }

// laterWipe is a shard whose drops have changed since every view.
type laterWipe struct{}

func (laterWipe) DropsSequence() uint64 { return 2 }

func (s *shop) randomView() read.View {
	v := read.View{NowSec: shopNowSec, Slots: key.AllSlots, MaxRead: s.limit(1 << 20), Paged: s.rnd.IntN(2) == 0}
	switch s.rnd.IntN(8) {
	case 0:
		v.Drops, _ = v.Drops.WithWipe(kv.WipeRule{What: kv.WipeAll}, 5, 0)
	case 1:
		v.Watch.Shard = laterWipe{}
	case 2, 3:
		v.Conceals = true
		v.Shows = func(stored []byte, _ *kv.Record) bool { return stored[0]%2 == 0 }
	}
	return v
}

func (s *shop) randomQuery(as kv.Collector) kv.Query {
	if s.rnd.IntN(4) == 0 {
		spans := []kv.Span{{Upper: key.StoredEnd}, kv.SpanOf([]byte("c3"), nil)}
		return &kv.Range{
			Span: spans[s.rnd.IntN(2)], SortKeys: kv.Filter{Match: kv.MatchSuffix, Pattern: []byte("7")},
			MaxExamined: s.limit(500), Want: kv.Want{As: as, MaxRows: s.limit(50), NoValues: s.rnd.IntN(2) == 0},
		}
	}
	q := s.selects[s.rnd.IntN(len(s.selects))]
	q.As = as
	if len(q.Order)+len(q.Fold) == 0 {
		q.MaxRows, q.MaxBytes = s.limit(100), s.limit(10_000)
		q.Strict = s.rnd.IntN(2) == 0
	}
	return &q
}

// readBothWays returns all that a caller learns of a random read.
func (s *shop) readBothWays() (fast, plain []string) {
	var seen []string
	v := s.randomView()
	q := s.randomQuery(func(k []byte, r *kv.Record) {
		seen = append(seen, fmt.Sprintf("%x %d %d %s", k, r.Version, r.Expire, r.Value))
	})
	run := func(src read.Source) []string {
		v.Engine, seen = src, nil
		rows, err := new(read.Reader).Query(v, q)
		require.NoError(s.t, err)
		defer rows.Release()
		if selection, ok := q.(*kv.Select); ok && selection.Mode == kv.SelectFold {
			slices.Sort(seen)
		}
		page := fmt.Sprint(rows.Status, rows.Count, rows.Bytes, string(rows.Next), rows.Stop, rows.Work, rows.Selected)
		return append(seen, page)
	}
	s.engine.Wait() // so that both snapshots have the same gaps
	direct, err := s.engine.NewSnapshot(engine.SnapshotOptions{Direct: true})
	require.NoError(s.t, err)
	defer direct.Close()
	ofRocksDB, err := s.engine.NewSnapshot(engine.SnapshotOptions{})
	require.NoError(s.t, err)
	defer ofRocksDB.Close()
	s.batches, s.countdown = nil, s.rnd.IntN(1000)
	fast = run(wrapping{direct, func(it engine.Iter) engine.Iter { return &recording{Iter: it, shop: s} }})
	return fast, run(wrapping{ofRocksDB, func(it engine.Iter) engine.Iter { return replaying{it, s} }})
}

// wrapping is a read.Source of one moment, whose iterators are wrapped.
type wrapping struct {
	engine.Snapshot
	wrap func(engine.Iter) engine.Iter
}

func (w wrapping) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return w, nil }

func (wrapping) Close() {}

func (w wrapping) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := w.Snapshot.NewIter(o)
	return w.wrap(it), err
}

// recording notes the length of each batch, and disturbs the walk in the middle of one.
type recording struct {
	engine.Iter
	*shop
	consumer engine.Consumer
}

func (r *recording) Next(maxRows, maxBytes int, p *engine.Page) error {
	defer r.note(maxRows, p)
	return r.Iter.Next(maxRows, maxBytes, p)
}

func (r *recording) NextInPlace(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	defer r.note(maxRows, p)
	r.consumer = c
	return engine.NextInPlace(r.Iter, maxRows, maxBytes, p, r)
}

func (r *recording) note(maxRows int, p *engine.Page) {
	require.LessOrEqual(r.t, p.WalkedRows(), maxRows)
	r.batches = append(r.batches, p.WalkedRows())
	r.consumed += p.Consumed.Rows
	if p.Direct {
		r.directs++
	}
}

func (r *recording) Consume(k, value []byte) bool {
	r.countdown--
	if r.countdown == 0 {
		r.disturb()
		if r.fault != nil {
			return r.fault(r.consumer, k, value)
		}
	}
	k, value = slices.Clone(k), slices.Clone(value)
	defer clear(k) // nobody may keep them
	defer clear(value)
	return r.consumer.Consume(k, value)
}

// replaying delivers batches of the recorded lengths. Beyond them, and in place of an empty one, it delivers a row.
type replaying struct {
	engine.Iter
	*shop
}

func (r replaying) Next(_, maxBytes int, p *engine.Page) error {
	rows := 1
	if len(r.batches) > 0 {
		rows, r.batches = max(r.batches[0], 1), r.batches[1:]
	}
	var part engine.Page
	for p.Reset(); p.Len() < rows && p.Bytes() < maxBytes; {
		if err := r.Iter.Next(rows-p.Len(), maxBytes-p.Bytes(), &part); err != nil || part.Len() == 0 {
			return err
		}
		for i := range part.Len() {
			p.Append(part.Key(i), part.Value(i))
		}
	}
	return nil
}

func TestReadsInPlaceEqualPlainReads(t *testing.T) {
	skip.IfShort(t)
	s := newShop(t, seed.Rand(t), 1)
	for round := range 250 {
		s.awaitView()
		fast, plain := s.readBothWays()
		require.Equal(t, plain, fast, "round %d", round)
	}
	require.Greater(t, s.consumed, shopOrders)
}

func TestPlantedFaultsOfReadsInPlaceAreFound(t *testing.T) {
	for name, fault := range map[string]func(c engine.Consumer, k, value []byte) bool{
		"a row is lost":     func(engine.Consumer, []byte, []byte) bool { return true },
		"a row comes twice": func(c engine.Consumer, k, value []byte) bool { return !c.Consume(k, value) },
	} {
		s, found := newShop(t, seed.Rand(t), 1), false
		s.fault = fault
		for round := 0; round < 400 && !found; round++ {
			s.awaitView()
			found = !slices.Equal(s.readBothWays())
		}
		require.True(t, found, name)
	}
}

func TestWithoutDirectReadsNothingIsInPlaceOrCompiled(t *testing.T) {
	s := newShop(t, seed.Rand(t), 0)
	for range 20 {
		fast, plain := s.readBothWays()
		require.Equal(t, plain, fast)
	}
	require.Zero(t, s.consumed)
	require.Zero(t, s.directs)
}

func TestMalformedRowsAreNoticedInPlace(t *testing.T) {
	s := newShop(t, seed.Rand(t), 1)
	countAfter := func(k, row []byte) (int, error) {
		var b engine.Batch
		b.Put(k, row)
		require.NoError(t, s.engine.Apply(&b))
		s.awaitView()
		q := firstRequest(t, query.Query{Where: "total = 100"})
		rows, err := new(read.Reader).Query(read.View{Engine: s.engine, Slots: key.AllSlots}, &q)
		return rows.Count, err
	}
	row := record.Append(nil, record.Header{}, []byte(`{"total":100}`))
	for _, k := range [][]byte{shopKey(1), []byte("\x01\x01\x00\x09short"), []byte("\x01\x01\x00")} {
		count, err := countAfter(k, row)
		require.NoError(t, err)
		require.Equal(t, 1, count, "only the first key is well formed")
	}
	_, err := countAfter(shopKey(2), []byte("no header"))
	require.ErrorIs(t, err, engine.ErrCorruption)
}
