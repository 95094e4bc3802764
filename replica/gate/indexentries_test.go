package gate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// Each index entry repeats this hash key, so a log entry has room for only a few of its writes.
var longHashKey = strings.Repeat("k", 30<<10)

func TestWritesWithManyIndexEntriesKeepTheirOrder(t *testing.T) {
	skip.IfShort(t)
	gatetest.Virtual(t, gatetest.Options{}, func(t *testing.T, n *gatetest.Node) {
		n.AddIndexes(16)
		var waits []func() *route.Call
		for range 150 {
			add := &kv.Add{Key: stored(longHashKey), Delta: 1}
			waits = append(waits, n.Begin(gatetest.WriteCall("", load.Incr, add)))
		}
		for i, wait := range waits {
			c := wait()
			require.NoError(t, c.Err)
			require.EqualValues(t, i+1, c.Outcome.Sum)
		}
	})
}

func TestSweepGetsThroughRecordsWithManyIndexEntries(t *testing.T) {
	skip.IfShort(t)
	n := node(t, gatetest.Options{})
	n.AddIndexes(16)
	for i := range 30 {
		n.Must(t, gatetest.PutCall("root", fmt.Sprint(i, longHashKey), "v"))
	}
	wipe := &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}
	n.Must(t, gatetest.WriteCall("root", load.MultiRemove, wipe))
	r, _ := n.Host.Partition(gatetest.Table, 0)
	n.Await("the sweep has ended", func() bool { return r.Drops() == nil })
}
