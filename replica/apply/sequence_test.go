package apply

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

func TestSequences(t *testing.T) {
	r := newReplica(t)
	named := func(numbers ...uint64) (k string) {
		for _, n := range numbers {
			k += fmt.Sprintf("-%020d", n)
		}
		return "/q" + k
	}
	next := func(deltas ...uint64) string {
		s := plainStep(kv.ActAppend, "/q")
		s.Deltas = deltas
		out := r.do(steps(s)).Steps[0]
		require.Equal(t, out.Key == nil, out.Status == kv.Invalid)
		return string(key.AppendUnordered(nil, out.Key))
	}
	for _, stranger := range []string{"/q-9", named(50) + "x", named(50) + "/child", "/q-99999999999999999999"} {
		r.do(steps(plainStep(kv.ActPut, stranger)))
	}
	require.Equal(t, named(2), next(2), "other keys in its range do not count")
	require.Equal(t, named(3, 7), next(1, 7))
	require.Equal(t, named(4, 7), next(1, 0))
	require.Empty(t, next(1), "fewer parts than it has")
	require.Empty(t, next(math.MaxUint64-3, 0), "it would wrap around")
	require.Equal(t, named(math.MaxUint64, 7), next(math.MaxUint64-4, 0))
}

// Whatever the steps, the rows of indexes and sessions are those that the records name, and who follows the
// changes knows each record's version.
func TestOrderedRowsStayConsistent(t *testing.T) {
	rnd, r, session := rand.New(rand.NewPCG(1, 5)), newReplica(t), int64(0)
	followed := map[string]int64{}
	each := func(row key.Row, visit func(rest, value []byte)) {
		r.eachRow(key.AppendRow(nil, 0, row), key.RowEnd(0, row), func(k []byte, _ record.Header, value []byte) { visit(k[key.RowPrefixLen:], value) })
	}
	for position := range uint64(300) {
		s := randomStep(rnd)
		if s.Session > 0 {
			s.Session = session
		}
		if out := r.do(steps(s)).Steps[0]; s.Act == kv.ActOpenSession {
			session = out.Session
		}
		r.eachRow(key.AppendNumbered(nil, 0, key.RowChange, position+1), key.RowEnd(0, key.RowChange), func(_ []byte, _ record.Header, events []byte) {
			followEvents(t, followed, events)
		})
		want, got, versions := map[string]bool{}, map[string]bool{}, map[string]int64{}
		each(key.RowRecord, func(k, value []byte) {
			st, _, err := kv.CutStamps(value)
			require.NoError(t, err)
			if versions[string(k)] = st.Version; st.Session != kv.NoSession {
				want[string(number(st.Session))+string(k)] = true
			}
			for _, x := range st.Indexes {
				want[string(key.AppendIndex(nil, 0, string(x.Index), x.Key)[key.RowPrefixLen:])+string(k)] = true
			}
		})
		each(key.RowIndex, func(k, _ []byte) { got[string(k)] = true })
		each(key.RowOwned, func(k, _ []byte) { got[string(k)] = true })
		require.Equal(t, want, got)
		require.Equal(t, versions, followed)
	}
}

func followEvents(t *testing.T, versions map[string]int64, events []byte) {
	for len(events) > 0 {
		e, rest, err := kv.CutEvent(events)
		require.NoError(t, err)
		_, known := versions[string(e.Key)]
		switch events = rest; e.What {
		case kv.RemovedRange:
			maps.DeleteFunc(versions, func(k string, _ int64) bool { return k >= string(e.Key) && k < string(e.End) })
		case kv.Removed:
			delete(versions, string(e.Key))
		default:
			require.Equal(t, known, e.What == kv.Modified)
			versions[string(e.Key)] = e.Version
		}
	}
}
