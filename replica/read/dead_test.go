package read

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// amongDead has the record "x" between two runs of dead rows, each several pages long.
func amongDead(t *testing.T, dead record.Header, value string, drops *kv.Drops) (*Reader, View) {
	var b engine.Batch
	for i := range 3 * pageRows {
		b.PutHeader(key.AppendStored(nil, []byte("h"), fmt.Append(nil, "a", i)), dead, []byte(value))
		b.PutHeader(key.AppendStored(nil, []byte("h"), fmt.Append(nil, "z", i)), dead, []byte(value))
	}
	b.PutHeader(key.AppendStored(nil, []byte("h"), []byte("m")), record.Header{Index: 10}, []byte("x"))
	return &Reader{Contexts: NewContextTable(ContextOptions{}).Shard(1)}, View{Engine: engineWith(t, &b), Slots: key.AllSlots, NowSec: 100, Drops: drops}
}

func TestDeadRowsNeverHideALiveOne(t *testing.T) {
	wiped, _ := (*kv.Drops)(nil).WithWipe(kv.WipeRule{What: kv.WipeAll}, 5, 0)
	for name, c := range map[string]struct {
		dead   record.Header
		value  string
		drops  *kv.Drops
		status kv.Status
	}{
		"expired": {record.Header{Expire: 100}, "v", nil, kv.Incomplete},
		"deleted": {record.Header{Expire: 100}, "", nil, kv.OK}, // in a duplicated table
		"wiped":   {record.Header{Index: 1}, "v", wiped, kv.OK},
	} {
		r, v := amongDead(t, c.dead, c.value, c.drops)
		for _, reverse := range []bool{false, true} {
			q := kv.Range{Span: kv.SpanOf([]byte("h"), nil), Reverse: reverse, MaxExamined: 10, Want: kv.Want{As: valuesOnly{}}}
			first := func(q kv.Range, v View) kv.Rows {
				rows, err := r.Query(v, &q)
				require.NoError(t, err)
				t.Cleanup(rows.Release)
				return rows
			}
			rows := first(q, v)
			require.Equal(t, []any{c.status, 1}, []any{rows.Status, rows.Count}, name)

			late := v
			late.Time = time.Nanosecond
			require.Equal(t, 1, first(q, late).Count, "%s: out of time", name)

			q.Open, q.MaxRows = true, 10
			require.Equal(t, "x", readOn(t, r, v, new(q)), name)
			q.MaxExamined = 0
			require.NotZero(t, first(q, late).Open, "%s: a scan that is out of time", name)
		}
	}
}

func TestFilteredReadWithoutACursorGoesOnUntilItHasARecord(t *testing.T) {
	r, v := lettered(t, "abcdef")
	q := &kv.Range{Span: kv.Span{Lower: []byte{0, 0}, Upper: []byte{0, 1}}, SortKeys: kv.Filter{Match: kv.MatchSuffix, Pattern: []byte("c")}, MaxExamined: 2}
	q.As = valuesOnly{}
	rows, err := r.Query(v, q)
	require.NoError(t, err)
	defer rows.Release()
	require.Equal(t, kv.Incomplete, rows.Status)
	require.Equal(t, "c", string(rows.Encoded.AppendTo(nil)))
}
