package read

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

func TestEverythingThatAScanKeepsCountsTowardsItsSize(t *testing.T) {
	r, v := lettered(t, "")
	filler := make([]byte, maxScanSize-scanOverhead+1)
	for i, with := range []func([]byte) kv.Range{
		func(b []byte) kv.Range { return kv.Range{Span: kv.Span{Lower: b}} },
		func(b []byte) kv.Range { return kv.Range{Span: kv.Span{Upper: b}} },
		func(b []byte) kv.Range { return kv.Range{HashKeys: kv.Filter{Pattern: b}} },
		func(b []byte) kv.Range { return kv.Range{SortKeys: kv.Filter{Pattern: b}} },
		func(b []byte) kv.Range { return kv.Range{Unhashed: &kv.SortKeys{From: b[:5], To: b[5:]}} },
	} {
		status := func(q kv.Range, open bool) kv.Status {
			q.Open = open
			rows, err := r.Query(v, &q)
			require.NoError(t, err)
			return rows.Status
		}
		require.Equal(t, kv.OK, status(with(filler[1:]), true), i)
		require.Equal(t, kv.Invalid, status(with(filler), true), i)
		require.Equal(t, kv.OK, status(with(filler), false), "a single read keeps nothing")
	}
}

// The view has no engine: bounds in the wrong order must not reach one.
func TestEveryShardAnswersAnEmptyRange(t *testing.T) {
	backwards := kv.Span{Lower: []byte{0, 2}, Upper: []byte{0, 1}}
	rows, err := new(Reader).Query(View{Slots: key.Slots{From: 9, To: 10}}, &kv.Range{Span: backwards})
	require.NoError(t, err)
	require.Equal(t, kv.Rows{CountOnly: true}, rows)
}

func TestBareSlotIsAPrefixButNoKey(t *testing.T) {
	r, v := lettered(t, "a")
	v.Slots = key.Slots{To: 1}
	q := &kv.Lookup{Prefix: []byte{0, 0}, Keys: [][]byte{[]byte("absent"), []byte("\x00\x00a")}, Want: kv.Want{As: valuesOnly{}}}
	require.Equal(t, "a", readOn(t, r, v, q))

	_, status, err := r.Get(v, q.Prefix, nil, new(kv.Record))
	require.NoError(t, err)
	require.Equal(t, kv.Invalid, status)
}

func TestLookupEndsIfNotEvenOneRecordCanBeRead(t *testing.T) {
	r, v := lettered(t, "")
	v.Engine = narrow{v.Engine, 0}
	_, err := r.Query(v, &kv.Lookup{Keys: [][]byte{digestKey(0, 1), digestKey(0, 2)}})
	require.ErrorIs(t, err, engine.ErrTooMuch)
}

// byteCounter adds up the bytes that iterators return.
type byteCounter struct {
	Source
	engine.Iter
	bytes int
}

func (s *byteCounter) NewIter(o engine.IterOptions) (_ engine.Iter, err error) {
	s.Iter, err = s.Source.NewIter(o)
	return s, err
}

func (s *byteCounter) Next(rows, size int, p *engine.Page) error {
	err := s.Iter.Next(rows, size, p)
	s.bytes += p.Bytes()
	return err
}

func TestReadWithoutValuesFetchesNoMoreThanItNeedsToJudge(t *testing.T) {
	longestSet := make([]byte, 255)
	var b engine.Batch
	b.PutHeader(digestKey(0, 0), record.Header{Origin: record.Origin{Table: 9}}, (&row.Row{Set: longestSet, Bins: make([]byte, 10_000)}).AppendTo(nil))
	e := engineWith(t, &b)
	truncated, _ := (*kv.Drops)(nil).With(longestSet, 1, 1)
	for drops, count := range map[*kv.Drops]int{nil: 1, truncated: 0} {
		for _, want := range []kv.Want{{}, {As: keysOnly{}, NoValues: true}} {
			s := &byteCounter{Source: e}
			rows, err := new(Reader).Query(View{Engine: s, Slots: key.AllSlots, Drops: drops}, &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Want: want})
			require.NoError(t, err)
			require.Equal(t, count, rows.Count)
			require.Less(t, s.bytes, 1000)
			rows.Release()
		}
	}
}

func TestReplyAsksForMemoryPageByPageUntilItIsDenied(t *testing.T) {
	asked := 0
	r := room{afford: func(bytes int) bool {
		require.Equal(t, replyCopies*pageBytes, bytes)
		asked++
		return asked != 4
	}}
	for _, c := range []struct {
		bytes, asked int
		covered      bool
	}{
		{pageBytes - 1, 0, true},
		{pageBytes, 1, true},
		{3 * pageBytes, 3, true},
		{9 * pageBytes, 4, false}, // a fifth request would have been granted
	} {
		require.Equal(t, c.covered, r.covers(c.bytes))
		require.Equal(t, c.asked, asked)
	}
}

func TestPoolsKeepNeitherRequestsNorHugeBuffers(t *testing.T) {
	rows := newRows(&kv.Want{As: keysOnly{}}, false, nil)
	rows.add(make([]byte, maxIdleScratch+1))
	rows.Release()
	require.Zero(t, cap(rows.body))

	small, huge := &scratch{keys: [][]byte{[]byte("of a request")}}, &scratch{peak: maxIdleScratch + 1}
	putScratch(huge)
	require.NotSame(t, huge, getScratch())
	putScratch(small)
	require.Nil(t, small.keys[0])
}

// A page sized by the one record that is wanted would cost a call into the engine for every two rows.
func TestOnlyFilteredReadsFetchMoreRowsThanTheyWant(t *testing.T) {
	const stored = 2000
	var b engine.Batch
	for i := range stored {
		b.PutHeader(key.AppendStored(nil, []byte("h"), fmt.Append(nil, i)), record.Header{}, nil)
	}
	e, none := engineWith(t, &b), func([]byte, *kv.Record) bool { return false }
	for name, c := range map[string]struct {
		kv.Range
		shows func([]byte, *kv.Record) bool
		rows  int
	}{
		"plain": {rows: 2},
		"keys":  {Range: kv.Range{SortKeys: kv.Filter{Match: kv.MatchSuffix, Pattern: []byte("x")}}, rows: stored},
		"shows": {shows: none, rows: stored},
		"where": {Range: kv.Range{Where: none}, rows: stored},
	} {
		c.Upper, c.MaxRows = key.StoredEnd, 1
		const tooManyCalls = 9
		v := View{Engine: &failingAt{Source: e, n: tooManyCalls}, Slots: key.AllSlots, Shows: c.shows}
		rows, err := new(Reader).Query(v, &c.Range)
		require.NoError(t, err, name)
		require.Equal(t, c.rows, rows.Work.Rows, name)
	}
}
