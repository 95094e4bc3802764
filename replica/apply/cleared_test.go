package apply

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// rowCounter counts the rows that iterators return, as a measure of work that does not depend on timing.
type rowCounter struct {
	Storage
	rows int
}

func (s *rowCounter) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := s.Storage.NewIter(o)
	return countedIter{it, s}, err
}

type countedIter struct {
	engine.Iter
	of *rowCounter
}

func (it countedIter) Next(rows, size int, p *engine.Page) error {
	err := it.Iter.Next(rows, size, p)
	it.of.rows += p.Len()
	return err
}

// rowsReadBy tries an entry without storing it.
func (r *replica) rowsReadBy(writes ...kv.Write) int {
	s := &rowCounter{Storage: r.engine}
	_, err := r.tryOn(s, entry(command.Header{}, writes...))
	require.NoError(r.t, err)
	return s.rows
}

func rangeStep(from, to string) kv.Step {
	s := plainStep(kv.ActRemoveRange, from)
	s.End = key.AppendOrdered(nil, to)
	return s
}

func TestOverlappingRangeDeletesTakeLinearTime(t *testing.T) {
	const records = 100
	name := func(i int) string { return fmt.Sprintf("%03d", i) }
	r, shapes := newReplica(t), map[string][]kv.Step{}
	for i := range records {
		r.do(steps(plainStep(kv.ActPut, name(i))))
		shapes["the same"] = append(shapes["the same"], rangeStep("", "z"))
		shapes["growing upwards"] = append(shapes["growing upwards"], rangeStep("", name(i)))
		shapes["growing downwards"] = append(shapes["growing downwards"], rangeStep(name(records-i), "z"))
		shapes["between puts"] = append(shapes["between puts"], plainStep(kv.ActPut, name(i)), rangeStep("", "z"))
	}
	for shape, all := range shapes {
		require.LessOrEqual(t, r.rowsReadBy(steps(all...)), 2*records, shape)
	}
	require.Equal(t, records, r.rowsReadBy(slices.Repeat([]kv.Write{steps(rangeStep("", "z"))}, 20)...), "in several updates")
}

// Keys that end with zero bytes are direct neighbors, so ranges touch and are cut at their very ends.
func TestRangeDeletesWithinARunAgainstASet(t *testing.T) {
	rnd := rand.New(rand.NewPCG(2, 1))
	name := func() string { return pick(rnd, "a", "b", "c", "d", "e") + pick(rnd, "", "\x00", "\x00\x00") }
	r, live := newReplica(t), map[string]bool{}
	for range 150 {
		var all []kv.Step
		for range 1 + rnd.IntN(25) {
			from, to := name(), name()
			if rnd.IntN(2) == 0 {
				all, live[from] = append(all, plainStep(kv.ActPut, from)), true
				continue
			}
			all = append(all, rangeStep(from, to))
			maps.DeleteFunc(live, func(k string, _ bool) bool { return from <= k && k < to })
		}
		r.do(steps(all...))
		got := map[string]bool{}
		r.eachRow(key.AppendRow(nil, 0, key.RowRecord), key.RowEnd(0, key.RowRecord), func(k []byte, _ record.Header, _ []byte) {
			got[string(key.AppendUnordered(nil, k[key.RowPrefixLen:]))] = true
		})
		require.Equal(t, live, got)
	}
}

func TestRangeThatHitsTheLimitDoesNotCountAsCleared(t *testing.T) {
	r := withRecords(t, kv.MaxRemoved+1)
	outs := r.at(now, steps(rangeStep("", "z"), plainStep(kv.ActPut, "zz")), steps(rangeStep("", "z")))
	require.Len(t, outs[0].Steps, 1, "the put waits for the rest of the range")
	require.Equal(t, key.AppendOrdered(nil, "10000"), outs[0].Steps[0].Key)
	require.Zero(t, count(r.rows(), key.RowRecord))
}
