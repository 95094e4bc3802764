package setcount

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins/row"
)

func recordIn(set string) []byte {
	return (&row.Row{Generation: 1, Set: []byte(set), Bins: []byte("\x01\x01a\x03\x01v")}).AppendTo(nil)
}

func added(sets ...string) *Changes {
	c := new(Changes)
	for _, set := range sets {
		c.Add(recordIn(set), 0)
	}
	return c
}

func objects(t *Tally) map[string]int64 {
	all := map[string]int64{}
	for set, a := range t.Sets() {
		all[set] = a.Objects
	}
	return all
}

func TestWritesDuringACensusCountOnce(t *testing.T) {
	var tally Tally
	tally.Apply(added("a")) // the census finds it too
	census := tally.Begin()
	census.Found(added("a", "b", "c"))
	writes := added("a", "b")
	writes.Remove(recordIn("c"), 0)
	writes.Remove(recordIn("d"), 0)
	writes.Truncate([]byte("b"))
	writes.Add(recordIn("b"), 0)
	tally.Apply(writes)
	require.Equal(t, map[string]int64{"a": 2, "b": 1, "c": 0, "d": 0}, objects(&tally), "what is known so far")
	require.Equal(t, Invalid, tally.Accuracy(1))

	census.Found(added("a", "b", "d", "d"))
	census.End(true)
	require.Equal(t, map[string]int64{"a": 3, "b": 1, "c": 0, "d": 1}, objects(&tally))

	census = tally.Begin()
	writes.Truncate(nil)
	tally.Apply(writes)
	census.Found(added("a"))
	census.End(true)
	require.Empty(t, objects(&tally))
}

func TestAccuracy(t *testing.T) {
	var tally Tally
	tally.Begin().End(false)
	require.Equal(t, Invalid, tally.Accuracy(1))
	tally.Begin().End(true)
	var writes Changes
	writes.Add(recordIn("a"), 20)
	writes.Add(recordIn("a"), 10)
	writes.Add(recordIn("a"), 0)
	tally.Apply(&writes)
	require.Equal(t, Amount{Objects: 3, Bytes: 3 * 64, Expiring: 2}, tally.Sets()["a"])
	require.Equal(t, Exact, tally.Accuracy(9))
	require.Equal(t, Drifted, tally.Accuracy(10))

	census := tally.Begin()
	tally.Invalidate()
	census.End(true)
	require.Equal(t, Invalid, tally.Accuracy(1), "the census has read the former records")
}

// BenchmarkOverwrite measures all that counting adds to a put, if each run of the log has only one.
func BenchmarkOverwrite(b *testing.B) {
	var tally Tally
	var writes Changes
	value := recordIn("orders")
	for b.Loop() {
		writes.Remove(value, 0)
		writes.Add(value, 0)
		tally.Apply(&writes)
	}
}
