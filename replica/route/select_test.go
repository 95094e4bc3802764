package route_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

func TestQueriesStayWithinTheCallersParts(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{Rules: gatetest.Users, Envs: map[string]string{setting.RecordIndexesName: `[{"name":"x","paths":["$value"]}]`}})
	n.Must(t, gatetest.PutCall("dan", "a1", "shown"))
	n.Must(t, gatetest.PutCall("dan", "b1", "hidden"))
	for _, choice := range []kv.Choice{{MayScan: true}, {Index: "x"}} {
		q := &kv.Select{Slots: key.AllSlots, Choice: choice}
		n.Await("a reader of the whole table finds both", func() bool { return n.Must(t, gatetest.QueryCall("bob", q)).Count == 2 })
		rows := n.Must(t, gatetest.QueryCall("ada", q)).Rows
		require.Len(t, rows, 1)
		require.Equal(t, "shown", string(rows[0].Value))
		q.HashKey = []byte("b1")
		require.ErrorIs(t, n.Do(gatetest.QueryCall("ada", q)).Err, kv.ErrForbidden)
	}
}

func indexOfValues() map[string]string {
	return map[string]string{setting.RecordIndexesName: `[{"name":"x","paths":["$value"]}]`}
}

func TestOneRequestReadsAllShardsOfAServer(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{Shards: 2, Envs: indexOfValues(), KeepsLeases: true})
	n.Must(t, gatetest.PutCall("", "a", "v"))
	n.Must(t, gatetest.PutCall("", "abc", "v")) // in the other shard
	lower, upper := key.PartitionSlots(0, 2), key.PartitionSlots(1, 2)
	q := &kv.Select{Slots: lower, Choice: kv.Choice{Index: "x"}, Hints: kv.Hints{Also: []key.Slots{upper, upper, lower}}}
	n.Await("the index", func() bool { return n.Must(t, gatetest.QueryCall("", q)).Count >= 2 })
	page := n.Must(t, gatetest.QueryCall("", q)).Selected
	require.Equal(t, 2, page.Count, "no shard is read twice")
}

func TestOneRequestPassesOverAShardUntilItHasALeaseAgain(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{Shards: 2, Envs: indexOfValues()}, func(t *testing.T, n *gatetest.Node) {
		lower, upper := key.PartitionSlots(0, 2), key.PartitionSlots(1, 2)
		q := &kv.Select{Slots: lower, Choice: kv.Choice{Index: "x"}, Hints: kv.Hints{Also: []key.Slots{upper}}}
		readsBoth := func() bool { return slices.Contains(n.Must(t, gatetest.QueryCall("", q)).Selected.Also, upper) }
		n.Await("the index", readsBoth)
		n.Await("the idle shard loses its lease", func() bool {
			return !n.Host.Route(gatetest.Table).At(uint16(upper.From)).LeaseValid()
		})
		require.False(t, readsBoth())
		n.Await("the queries renew the lease", readsBoth)
	})
}

func TestQueryCountsOnceAgainstAThrottle(t *testing.T) {
	o := gatetest.Options{Envs: map[string]string{"replica.read_throttling": "10*reject*0"}}
	gatetest.Virtual(t, o, func(t *testing.T, n *gatetest.Node) {
		passed := func(turn kv.Turn) (count int) {
			q := &kv.Select{Slots: key.AllSlots, Choice: kv.Choice{MayScan: true}, Hints: kv.Hints{Turn: turn}}
			for range 100 {
				if n.Do(gatetest.QueryCall("", q)).Err == nil {
					count++
				}
			}
			return count
		}
		require.Equal(t, 100, passed(kv.TurnFurther))
		require.Zero(t, n.Throttled())
		for _, turn := range []kv.Turn{kv.TurnFirst, kv.TurnUnknown} {
			require.InDelta(t, 5, passed(turn), 2)
			time.Sleep(time.Second)
			n.Must(t, gatetest.GetCall("", "a"))
		}
	})
}

func TestFilteredScanPaysForWhatItReadsOnlyIfWorkIsCharged(t *testing.T) {
	o := gatetest.Options{Envs: map[string]string{"replica.read_throttling_by_size": "100K*reject*0"}}
	gatetest.Virtual(t, o, func(t *testing.T, n *gatetest.Node) {
		for i := range 100 {
			n.Must(t, gatetest.PutCall("", fmt.Sprint(i), strings.Repeat("v", 5000)))
		}
		nothing, err := expr.ParseFilter("a = 1")
		require.NoError(t, err)
		q := &kv.Select{Slots: key.AllSlots, Where: nothing, Choice: kv.Choice{MayScan: true, Settled: true}}
		seconds := func() float64 {
			began := time.Now()
			for more := true; more; more = len(q.Positions.From) > 0 {
				q.Positions.From = n.Must(t, gatetest.QueryCall("", q)).Selected.Next
			}
			return time.Since(began).Seconds()
		}
		require.Zero(t, seconds()+seconds())
		n.Set(setting.ChargeWork, "true")
		require.InDelta(t, 6, seconds(), 2)
	})
}

func TestProgressOfAnIndexNeedsOnlyTheRightToList(t *testing.T) {
	rules := `{"users": {"op": {"grants": [{"role": "operator", "tables": "t"}]}}}`
	n := gatetest.Start(t, gatetest.Options{Rules: rules, Envs: indexOfValues()})
	q := &kv.Select{Mode: kv.SelectProgress, Slots: key.AllSlots, Choice: kv.Choice{Index: "x"}}
	require.Equal(t, "x", n.Must(t, gatetest.QueryCall("op", q)).Selected.Index)
	q.Mode = kv.SelectCount
	require.ErrorIs(t, n.Do(gatetest.QueryCall("op", q)).Err, kv.ErrForbidden)
}

func TestReadThatAWipeOvertakesShowsNoWipedRecordBesideALaterOne(t *testing.T) {
	var faults faulty.Plan
	n := gatetest.Start(t, gatetest.Options{Faults: &faults})
	n.Must(t, gatetest.PutCall("", "a", "wiped"))
	reading, written := make(chan struct{}), make(chan struct{})
	faults.Add(faulty.Fault{Op: faulty.NewIter, Times: 1, Hook: func() {
		close(reading)
		<-written
	}})
	wait := n.Begin(gatetest.QueryCall("", &kv.Select{Slots: key.AllSlots, Choice: kv.Choice{MayScan: true}}))
	<-reading
	n.Must(t, gatetest.WriteCall("", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}))
	n.Must(t, gatetest.PutCall("", "b", "later"))
	close(written)
	rows := wait().Rows
	require.Len(t, rows, 1)
	require.Equal(t, "later", string(rows[0].Value))
}

func TestUpdatePaysForTheBytesThatItStores(t *testing.T) {
	update, err := expr.ParseUpdate("n += 1")
	require.NoError(t, err)
	for name, m := range map[string]kv.Mutation{
		"field":  {Kind: kv.KindPatch, Value: update.Encoded()},
		"expiry": {Kind: kv.KindExpire, Expire: 1 << 30},
	} {
		gatetest.Virtual(t, gatetest.Options{}, func(t *testing.T, n *gatetest.Node) {
			n.Must(t, gatetest.PutCall("", "a", fmt.Sprintf(`{"text":%q}`, strings.Repeat("x", 500_000))))
			n.Set("replica.write_throttling_by_size", "100K*reject*0")
			write := func() error {
				return n.Do(gatetest.WriteCall("", load.Txn, &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{m}})).Err
			}
			if m.Kind != kv.KindPatch {
				require.NoError(t, write(), "other writes pay only for their own size")
				n.Set(setting.ChargeWork, "true")
			}
			require.NoError(t, write(), name)
			require.ErrorIs(t, write(), kv.ErrBusy, name)
			time.Sleep(5 * time.Second)
			require.NoError(t, write(), name)
		})
	}
}

func TestFirstPageOfAFilteredScannerIsNewWork(t *testing.T) {
	o := gatetest.Options{Envs: map[string]string{"replica.read_throttling": "10*reject*0"}}
	gatetest.Virtual(t, o, func(t *testing.T, n *gatetest.Node) {
		q := &kv.Select{Slots: key.AllSlots, Choice: kv.Choice{MayScan: true, Settled: true}}
		for range 20 {
			n.Do(gatetest.QueryCall("", q))
		}
		require.ErrorIs(t, n.Do(gatetest.QueryCall("", q)).Err, kv.ErrBusy)
		q.Positions.From = []byte{0, 1}
		n.Must(t, gatetest.QueryCall("", q))
	})
}

func TestReadsGoOnWhileAWipeIsBeingStored(t *testing.T) {
	var faults faulty.Plan
	n := gatetest.Start(t, gatetest.Options{Faults: &faults, KeepsLeases: true})
	n.Must(t, gatetest.PutCall("", "a", "v"))
	replica := n.Host.Route(gatetest.Table).At(0)
	storing, read := make(chan struct{}), make(chan struct{})
	var once sync.Once
	faults.Add(faulty.Fault{Op: faulty.Apply, Hook: func() {
		if replica.DropsSequence()%2 == 1 {
			once.Do(func() { close(storing) })
			<-read
		}
	}})
	wait := n.Begin(gatetest.WriteCall("", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}))
	<-storing
	get := n.Do(gatetest.GetCall("", "a"))
	close(read)
	require.NoError(t, get.Err)
	require.Equal(t, "v", string(get.Record.Value))
	require.NoError(t, wait().Err)
	require.Equal(t, kv.NotFound, n.Must(t, gatetest.GetCall("", "a")).Status)
}
