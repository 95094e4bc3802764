package read

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

var byAge = bins.Index{Bin: "age", Type: bins.ParticleInteger}

func age(n byte) [bins.IndexValueLen]byte { return [bins.IndexValueLen]byte{7: n} }

// keysOnly encodes a record as its key.
type keysOnly struct{}

func (keysOnly) Overhead() int                                   { return 0 }
func (keysOnly) AppendRecord(dst, k []byte, _ *kv.Record) []byte { return append(dst, k...) }

// narrow refuses to read more than a few records at once, as an engine does where they are large.
type narrow struct {
	Source
	most int
}

func (s narrow) MultiGet(keys [][]byte, p *engine.Page) error {
	if len(keys) > s.most {
		return engine.ErrTooMuch
	}
	return s.Source.MultiGet(keys, p)
}

func (s narrow) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return atRest{s}, nil }

// atRest is the snapshot of a source that nobody writes to.
type atRest struct{ engine.Reader }

func (atRest) Verbatim() bool { return true }
func (atRest) Close()         {}

// indexed has 256 entries for each of the ages 0 to 3, one for each high byte of a slot. Of every four
// records one is missing, and one has expired.
func indexed(t *testing.T) View {
	var b engine.Batch
	for n := range byte(4) {
		for i := range 256 {
			k, value := digestKey(byte(i), n), age(n)
			b.PutHeader(apply.AppendIndexEntry(nil, byAge.ID(), value[:], k), record.Header{}, nil)
			b.PutHeader(apply.AppendIndexEntry(nil, byAge.ID()+1, value[:], k), record.Header{}, nil)
			if i%4 > 0 {
				b.PutHeader(k, record.Header{Expire: uint32(i % 4)}, []byte{byte(i)})
			}
		}
	}
	return View{Engine: engineWith(t, &b), NowSec: 1, Slots: key.AllSlots, Indexes: &kv.Indexes{All: []kv.IndexState{{Index: byAge, Ready: true}}}}
}

func findAges(from, to byte) *kv.Find {
	return &kv.Find{
		Slots: key.Slots{From: 0x1000, To: key.SlotCount}, Index: byAge.ID(), Lower: age(from), Upper: age(to), Want: kv.Want{As: keysOnly{}},
		Wants: func(_, stored []byte) bool { return stored[0]%5 > 0 },
		Where: func(_, _ []byte, r *kv.Record) bool { return r.Value[0]%7 > 0 },
	}
}

func TestFindReturnsEachRecordOnceWhateverEndsItsPages(t *testing.T) {
	var want []byte
	for i := 256; i < 3*256; i++ {
		if high := byte(i); high >= 0x10 && high%4 > 1 && high%5 > 0 && high%7 > 0 {
			want = append(want, digestKey(high, byte(i/256))...)
		}
	}
	all, clock := indexed(t), time.Now()
	r := Reader{Clock: func() time.Time { clock = clock.Add(time.Second); return clock }}
	for name, limit := range map[string]func(*View, *kv.Find){
		"rows":          func(_ *View, q *kv.Find) { q.MaxRows = 7 },
		"bytes":         func(_ *View, q *kv.Find) { q.MaxBytes = 1 },
		"time":          func(v *View, _ *kv.Find) { v.Time = 1 },
		"large records": func(v *View, q *kv.Find) { v.Engine, q.MaxRows = narrow{v.Engine, 3}, 50 },
	} {
		v, q, pages := all, findAges(1, 2), 0
		limit(&v, q)
		var got []byte
		for more := true; more && pages < 1000; pages++ {
			rows, err := r.Query(v, q)
			require.NoError(t, err)
			if more = rows.Status == kv.Incomplete; rows.Count > 0 {
				got = rows.Encoded.AppendTo(got)
			}
			q.At = rows.Last
			rows.Release()
		}
		require.Equal(t, want, got, name)
		require.Greater(t, pages, 2, name)
	}
}

// An answer with too few records would pass for a whole one.
func TestFindRefusesWhatItCannotAnswerInFull(t *testing.T) {
	var damage engine.Batch
	damage.PutHeader(apply.AppendIndexEntry(nil, byAge.ID(), make([]byte, bins.IndexValueLen), digestKey(0x11, 0)), record.Header{}, nil)
	damage.Put(digestKey(0x11, 0), []byte("no header"))
	whole := indexed(t)
	for name, c := range map[string]struct {
		change func(*View)
		status kv.Status
		err    error
	}{
		"no index":   {func(v *View) { v.Indexes = nil }, kv.Invalid, nil},
		"not built":  {func(v *View) { v.Indexes = &kv.Indexes{All: []kv.IndexState{{Index: byAge}}} }, kv.Unmet, nil},
		"split":      {func(v *View) { v.Slots.To = 0x8000 }, kv.OK, kv.ErrForeign},
		"unreadable": {func(v *View) { v.Engine = narrow{v.Engine, 0} }, kv.Unreadable, engine.ErrTooMuch},
		"damaged":    {func(v *View) { v.Engine = engineWith(t, &damage) }, kv.Corrupt, engine.ErrCorruption},
	} {
		v := whole
		c.change(&v)
		rows, err := new(Reader).Query(v, findAges(0, 3))
		require.ErrorIs(t, err, c.err, name)
		require.Equal(t, kv.Rows{Status: c.status}, rows, name)
	}
}
