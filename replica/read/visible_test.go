package read

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// found says for each way of reading whether it finds the only record of a view.
func found(t *testing.T, v View, k []byte) map[string]bool {
	var r Reader
	_, status, err := r.Get(v, k, nil, new(kv.Record))
	require.NoError(t, err)
	ways := map[string]bool{"get": status == kv.OK}
	r.GetMany(v, [][]byte{k}, new(kv.Record), func(_ int, s kv.Status, _ error) { ways["many"] = s == kv.OK }, nil)
	all, want := kv.Span{Upper: key.StoredEnd}, kv.Want{As: keysOnly{}}
	for name, q := range map[string]kv.Query{
		"lookup":  &kv.Lookup{Keys: [][]byte{k}},
		"range":   &kv.Range{Span: all, Want: want},
		"reverse": &kv.Range{Span: all, Want: want, Reverse: true},
		"keys":    &kv.Range{Span: all, Want: kv.Want{As: keysOnly{}, NoValues: true}},
		"count":   &kv.Range{Span: all},
		"where":   &kv.Range{Span: all, Where: func([]byte, *kv.Record) bool { return true }},
		"find":    &kv.Find{Slots: key.AllSlots, Index: byAge.ID(), Where: func(_, _ []byte, _ *kv.Record) bool { return true }},
		"txn":     &kv.TxnGet{Key: k},
	} {
		rows, err := r.Query(v, q)
		require.NoError(t, err)
		ways[name] = rows.Count+rows.Bytes > 0
		rows.Release()
	}
	return ways
}

func TestAllReadsAgreeOnWhatIsHidden(t *testing.T) {
	const version, writtenMS, expire = 5, 50, 500
	k, set := digestKey(0x10, 0), []byte("users")
	var b engine.Batch
	b.PutHeader(k, record.Header{Expire: expire, Index: version, WriteTimeMS: writtenMS, Origin: record.Origin{Table: 9}}, (&row.Row{Set: set}).AppendTo(nil))
	b.PutHeader(apply.AppendIndexEntry(nil, byAge.ID(), make([]byte, bins.IndexValueLen), k), record.Header{}, nil)
	v := View{Engine: engineWith(t, &b), Slots: key.AllSlots, Indexes: &kv.Indexes{All: []kv.IndexState{{Index: byAge, Ready: true}}}}

	var none *kv.Drops
	rule := func(d *kv.Drops, _ bool) *kv.Drops { return d }
	for name, c := range map[string]struct {
		nowSec  uint32
		drops   *kv.Drops
		visible bool
	}{
		"in its last second":    {expire - 1, nil, true},
		"expired":               {expire, nil, false},
		"truncated":             {0, rule(none.With(set, writtenMS+1, version+1)), false},
		"truncated before":      {0, rule(none.With(set, writtenMS, version+1)), true},
		"another set truncated": {0, rule(none.With(set[:4], writtenMS+1, version+1)), true},
		"truncated elsewhere":   {0, rule(none.WithForeign(set, writtenMS+1, version+1, key.Slots{To: 0x1001})), false},
		"other slots truncated": {0, rule(none.WithForeign(set, writtenMS+1, version+1, key.Slots{To: 0x1000})), true},
		"wiped":                 {0, rule(none.WithWipe(kv.WipeRule{What: kv.WipeAll}, version+1, 0)), false},
		"wiped before":          {0, rule(none.WithWipe(kv.WipeRule{What: kv.WipeAll}, version, 0)), true},
	} {
		v.NowSec, v.Drops = c.nowSec, c.drops
		for way, got := range found(t, v, k) {
			require.Equal(t, c.visible, got, "%s, by %s", name, way)
		}
	}
}

// valuesOnly encodes a record as its value.
type valuesOnly struct{}

func (valuesOnly) Overhead() int                                   { return 0 }
func (valuesOnly) AppendRecord(dst, _ []byte, r *kv.Record) []byte { return append(dst, r.Value...) }

// lettered has a record for each letter, which is its sort key and its value. All lie in the first slot.
func lettered(t *testing.T, letters string) (*Reader, View) {
	var b engine.Batch
	for _, c := range []byte(letters) {
		b.PutHeader([]byte{0, 0, 0, 0, c}, record.Header{}, []byte{c})
	}
	return &Reader{Contexts: NewContextTable(ContextOptions{}).Shard(1)}, View{Engine: engineWith(t, &b), Slots: key.AllSlots}
}

// readOn returns the values of a query and of all pages that follow.
func readOn(t *testing.T, r *Reader, v View, q kv.Query) (values string) {
	for q != kv.Resume(0) {
		rows, err := r.Query(v, q)
		if require.NoError(t, err); rows.Count > 0 {
			values += string(rows.Encoded.AppendTo(nil))
		}
		q = rows.Open
		rows.Release()
	}
	return values
}

func TestResumedScanShowsWhatItsPresentCallerMaySee(t *testing.T) {
	r, v := lettered(t, "abcd")
	first, err := r.Query(v, &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Open: true, Want: kv.Want{As: valuesOnly{}, MaxRows: 1}})
	require.NoError(t, err)
	v.Shows = func(_ []byte, rec *kv.Record) bool {
		rec.Value = bytes.ToUpper(rec.Value)
		return string(rec.Value) != "C"
	}
	require.Equal(t, "BD", readOn(t, r, v, first.Open))
}

// A caller could otherwise find out a hidden value by asking questions about it.
func TestFilterSeesOnlyWhatIsShown(t *testing.T) {
	r, v := lettered(t, "ab")
	v.Shows = func(k []byte, rec *kv.Record) bool {
		rec.Value = []byte("*")
		return k[len(k)-1] == 'a'
	}
	seen := ""
	where := func(_ []byte, rec *kv.Record) bool { seen += string(rec.Value); return false }
	require.Empty(t, readOn(t, r, v, &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Where: where}))
	require.Equal(t, "*", seen)
}

func TestOpenScanOutlivesTheBytesOfItsRequest(t *testing.T) {
	r, v := lettered(t, "abcdef")
	request := []byte("ce\x00\x01")
	first, err := r.Query(v, &kv.Range{
		Span: kv.Span{Upper: request[2:]}, Unhashed: &kv.SortKeys{From: request[:1], To: request[1:2]},
		Open: true, MaxExamined: 1, Want: kv.Want{As: valuesOnly{}},
	})
	require.NoError(t, err)
	require.Zero(t, first.Count)
	clear(request)
	require.Equal(t, "cd", readOn(t, r, v, first.Open))
}

func TestLookupThatRunsOutOfTimeSaysSo(t *testing.T) {
	r, v := lettered(t, "a")
	clock := time.Unix(1, 0)
	r.Clock, v.Time = func() time.Time { clock = clock.Add(time.Hour); return clock }, time.Second
	rows, err := r.Query(v, &kv.Lookup{Keys: slices.Repeat([][]byte{{0, 0, 0, 0, 'a'}}, firstChunk+1)})
	require.NoError(t, err)
	require.Equal(t, kv.Rows{Status: kv.Incomplete, Count: firstChunk, CountOnly: true}, rows, "it has made progress all the same")
}
