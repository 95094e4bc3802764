package read_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
)

// upper is what is left of a shard that had all slots; a real one would keep the others.
var upper = key.Slots{From: key.SlotCount / 2, To: key.SlotCount}

// halved is a shard with upper, and all records still stored.
func halved(t *testing.T) (*read.Reader, read.View, []string, []string) {
	e, err := mem.Opener{}.Open(t.TempDir()+"/e", engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	var b engine.Batch
	var own, gone []string
	for i := range 40 {
		h := fmt.Sprintf("h%02d", i)
		b.PutHeader(key.AppendStored(nil, []byte(h), []byte("s")), record.Header{Index: 1}, []byte(h))
		b.PutHeader(key.AppendStored(nil, nil, []byte(h)), record.Header{Index: 1}, []byte(h))
		if upper.Has(key.SlotOf(key.Hash([]byte(h), nil))) {
			own = append(own, h)
		} else {
			gone = append(gone, h)
		}
	}
	require.NoError(t, e.Apply(&b))
	r := &read.Reader{Contexts: read.NewContextTable(read.ContextOptions{}).Shard(1)}
	return r, read.View{Engine: e, Slots: key.AllSlots}, own, gone
}

// TestForeignAfterASplit: no read shows what belongs to the other half, whatever
// the request says about validation.
func TestForeignAfterASplit(t *testing.T) {
	r, v, own, gone := halved(t)
	of := func(h string) kv.Want { return kv.Want{HashKey: []byte(h)} }
	get := func(v read.View, encoded []byte) error {
		_, _, err := r.Get(v, encoded, nil, new(kv.Record))
		return err
	}
	query := func(v read.View, q kv.Query) error { _, err := r.Query(v, q); return err }
	ways := map[string]func(read.View, string) error{
		"get": func(v read.View, h string) error { return get(v, key.AppendStored(nil, []byte(h), []byte("s"))) },
		"gets that came together": func(v read.View, h string) (last error) {
			keys := [][]byte{key.AppendStored(nil, []byte(own[0]), []byte("s")), key.AppendStored(nil, []byte(h), []byte("s"))}
			r.GetMany(v, keys, new(kv.Record), func(i int, _ kv.Status, err error) {
				if i == 1 {
					last = err
				} else {
					require.NoError(t, err, "the others are none the worse for it")
				}
			}, func(int) { t.Fatal("the records are small") })
			return last
		},
		"get without hash key": func(v read.View, h string) error { return get(v, key.AppendStored(nil, nil, []byte(h))) },
		"range of a hash key": func(v read.View, h string) error {
			return query(v, &kv.Range{Span: kv.SpanOf([]byte(h), nil), Want: of(h)})
		},
		"lookup in a hash key": func(v read.View, h string) error {
			return query(v, &kv.Lookup{Keys: [][]byte{key.AppendStored(nil, []byte(h), []byte("s"))}, Want: of(h)})
		},
		"lookup without hash key": func(v read.View, h string) error {
			return query(v, &kv.Lookup{Keys: [][]byte{key.AppendStored(nil, nil, []byte(own[0])), key.AppendStored(nil, nil, []byte(h))}})
		},
		"lookup in several hash keys": func(v read.View, h string) error {
			return query(v, &kv.Lookup{Keys: [][]byte{key.AppendStored(nil, []byte(own[0]), []byte("s")), key.AppendStored(nil, []byte(h), []byte("s"))}})
		},
		"multi_get": func(v read.View, h string) error {
			req := reads.NewMultiGet()
			req.HashKey = base.BlobOf([]byte(h))
			return query(v, req.Query(reads.DefaultLimits(), v.Slots))
		},
		"sortkey_count": func(v read.View, h string) error { return query(v, reads.SortKeyCountQuery([]byte(h), v.Slots)) },
		"scan of a hash key": func(v read.View, h string) error {
			no := false
			q, err := reads.GetScannerQuery(&rrdb.GetScannerRequest{
				StartKey: base.BlobOf(key.Append(nil, []byte(h), nil)), StartInclusive: true, ValidatePartitionHash: &no,
			}, reads.DefaultLimits(), v.Slots)
			require.NoError(t, err)
			return query(v, q)
		},
	}
	split := v
	split.Slots = upper
	for name, ask := range ways {
		require.NoError(t, ask(v, gone[0]), "%s before the split", name)
		require.NoError(t, ask(split, own[1]), name)
		require.ErrorIs(t, ask(split, gone[0]), kv.ErrForeign, name)
	}
	count, err := r.Query(split, reads.SortKeyCountQuery(nil, upper))
	require.NoError(t, err)
	require.EqualValues(t, len(own), count.Count, "without a hash key each record has a hash of its own")
}

func TestScansAcrossASplit(t *testing.T) {
	r, v, own, _ := halved(t)
	whole := func(s key.Slots, batch int) kv.Query {
		var span kv.Span
		span.Lower, span.Upper = s.Bounds()
		return &kv.Range{Span: span, Open: true, Want: kv.Want{As: hashKeys{}, MaxRows: batch}}
	}
	split := v
	split.Slots = upper

	before, err := r.Query(v, whole(key.AllSlots, 5))
	require.NoError(t, err)
	require.Equal(t, 5, before.Count)
	_, err = r.Query(split, before.Open)
	require.ErrorIs(t, err, kv.ErrForeign, "part of what is left is elsewhere")
	_, err = r.Query(split, whole(key.AllSlots, 5))
	require.ErrorIs(t, err, kv.ErrForeign)

	after, err := r.Query(split, whole(upper, 1000))
	require.NoError(t, err)
	require.Equal(t, kv.OK, after.Status)
	require.ElementsMatch(t, own, strings.Fields(string(after.Encoded.AppendTo(nil))))
}

// hashKeys writes the hash keys of records that have one, with a space behind.
type hashKeys struct{}

func (hashKeys) Overhead() int { return 1 }

func (hashKeys) AppendRecord(dst, encoded []byte, _ *kv.Record) []byte {
	_, hashKey, _, _ := key.DecodeStored(encoded)
	return append(append(dst, hashKey...), ' ')
}
