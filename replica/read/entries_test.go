package read

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/record"
)

// underRule is a source whose records a deferred rule may have changed.
type underRule struct{ atRest }

func (underRule) Verbatim() bool { return false }

func (s underRule) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) { return s, nil }

// selectAll returns a request to all shards of the table at once.
func (o *orderTable) selectAll(index, where string) *kv.Select {
	filter, err := expr.ParseFilter(where)
	require.NoError(o.t, err)
	q := &kv.Select{Slots: key.Slots{To: o.bounds[1]}, Where: filter, Choice: kv.Choice{Index: index, MayScan: true}}
	for i := 2; i < len(o.bounds); i++ {
		q.Also = append(q.Also, key.Slots{From: o.bounds[i-1], To: o.bounds[i]})
	}
	return q
}

// page answers one request, and counts its lookups.
func (o *orderTable) page(q *kv.Select) (a query.Answer, lookups int) {
	a, err := o.ask(o.t.Context(), q)
	require.NoError(o.t, err)
	require.Equal(o.t, kv.NoObstacle, a.Obstacle)
	return a, int(o.lookups.Swap(0))
}

func TestRecordThatMovesDuringARequestComesOnce(t *testing.T) {
	o := newOrderTable(t, 1)
	both, now := o.view.Declared[2], 0
	move := func() {
		var b engine.Batch
		for position := range fieldindex.Positions(both.Fields, orderKey(0), orderValue(now)) {
			b.Delete(apply.AppendFieldEntry(nil, both.ID(), position))
		}
		now++
		for position := range fieldindex.Positions(both.Fields, orderKey(0), orderValue(now)) {
			b.PutHeader(apply.AppendFieldEntry(nil, both.ID(), position), record.Header{}, nil)
		}
		b.PutHeader(orderKey(0), record.Header{}, orderValue(now))
		require.NoError(t, o.engine.Apply(&b))
	}
	for _, op := range []faulty.Op{faulty.NewIter, faulty.Next, faulty.MultiGet} {
		var faults faulty.Plan
		faults.Add(faulty.Fault{Op: op, Hook: move})
		o.view.Engine = faulty.Wrap(o.engine, "", &faults)
		for _, mode := range []kv.SelectMode{kv.SelectRecords, kv.SelectCount} {
			q := o.selectAll("both", "status in (0, 1, 2)")
			q.Mode = mode
			a, _ := o.page(q)
			require.Equal(t, 1, a.Count, "written before each %s, in mode %d", op, mode)
		}
	}
}

func TestShardsOfOneRequestAreMergedBeforeTheirLookups(t *testing.T) {
	const n = 200
	o := newOrderTable(t, n)
	for _, size := range []int{1, 20, n} {
		for _, reverse := range []bool{false, true} {
			q := o.selectAll("total", "total >= 0")
			q.MaxRows, q.Reverse = size, reverse
			var values [][]byte
			for more := true; more; {
				a, lookups := o.page(q)
				require.Equal(t, q.Also, a.Also)
				require.Equal(t, size, lookups)
				for _, row := range a.Rows {
					values = append(values, row.Value)
				}
				q.Positions, more = a.Left(q.Positions, reverse), len(a.Next) > 0
			}
			if reverse {
				slices.Reverse(values)
			}
			require.Len(t, values, n)
			for i, value := range values {
				require.Equal(t, orderValue(i), value)
			}
		}
	}
	o.building = 1 << 15
	q := o.selectAll("both", "status = 1")
	a, _ := o.page(q)
	require.Equal(t, []key.Slots{q.Also[0], {}}, a.Also, "a shard that lacks the index is asked alone")
}

func TestCountLooksUpRecordsOnlyIfTheEntriesCannotTell(t *testing.T) {
	o := newOrderTable(t, 30)
	var b engine.Batch
	for i, expire := range map[int]uint32{1: o.view.NowSec, 4: o.view.NowSec + 1} {
		b.PutHeader(orderKey(i), record.Header{Expire: expire}, orderValue(i))
		b.PutHeader(orderEntry(o.view.Declared[0], i), record.Header{Expire: expire}, nil)
	}
	require.NoError(t, o.engine.Apply(&b))
	wiped, _ := (*kv.Drops)(nil).WithWipe(kv.WipeRule{What: kv.WipePrefix, Name: []byte("order/0001")}, 5, 0)
	oneCustomer := func(stored []byte, _ *kv.Record) bool { return bytes.Contains(stored, []byte("c7")) }
	plain := o.view
	for name, c := range map[string]struct {
		where          string
		change         func(*View)
		count, lookups int
	}{
		"decided":       {"status = 1", func(*View) {}, 9, 0},
		"rights":        {"status = 1", func(v *View) { v.Shows = oneCustomer }, 1, 0},
		"another field": {"status = 1 and total < 10", func(*View) {}, 2, 9},
		"wipe":          {"status = 1", func(v *View) { v.Drops = wiped }, 5, 9},
		"rule":          {"status = 1", func(v *View) { v.Engine = underRule{atRest{o.engine}} }, 9, 10},
	} {
		o.view = plain
		c.change(&o.view)
		q := o.selectAll("status", c.where)
		q.Mode = kv.SelectCount
		a, lookups := o.page(q)
		require.Equal(t, []int{c.count, c.lookups}, []int{a.Count, lookups}, name)
	}
}

func TestStrictPageEndsBeforeTheRecordThatDoesNotFit(t *testing.T) {
	o := newOrderTable(t, 9)
	q := o.selectAll("total", "total >= 1")
	whole, _ := o.page(q)
	each := len(whole.Rows[0].Key) + len(whole.Rows[0].Value)
	for limit, count := range map[int]int{1: 0, each: 1, 3*each - 1: 2} {
		q.Strict, q.MaxBytes = true, limit
		a, _ := o.page(q)
		require.Len(t, a.Rows, count)
		require.Equal(t, whole.Rows[count].Key, a.Next)
		require.Equal(t, kv.StopAtBytes, a.Stop)
	}
}

func TestLargeBatchesAreFilteredLikeSmallOnes(t *testing.T) {
	o := newOrderTable(t, 0)
	var b engine.Batch
	var want []int
	for i := range 600 {
		value := fmt.Appendf(nil, `{"text":%q,"n":%d}`, strings.Repeat("x", 4<<10), i%7)
		expire := o.view.NowSec + uint32(i%5)
		b.PutHeader(orderKey(i), record.Header{Expire: expire}, value)
		if i%7 == 3 && i%5 > 0 {
			want = append(want, i)
		}
	}
	require.NoError(t, o.engine.Apply(&b))
	for _, o.view.MaxRead = range []int{0, 10 << 10} {
		require.ElementsMatch(t, want, o.pages(query.Query{Where: "n = 3", Scan: true, Limit: 30}, func() {}))
	}
}

func TestFailedSelectLeavesNothingOpen(t *testing.T) {
	o := newOrderTable(t, 30)
	eachFault(t, o.view, func(v View) error {
		o.view = v
		_, err := o.ask(t.Context(), o.selectAll("", "status in (0, 2)"))
		return err
	})
}
