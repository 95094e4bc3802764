package apply

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

func TestABuildOfManyChunksMirrorsTheRows(t *testing.T) {
	const rows = 2000
	r, x := newReplica(t), fieldIndex(t, "", "a0")
	for i := range rows {
		r.at(now, put(fmt.Sprint("h", i), "", fmt.Sprintf(`{"pad":"%0500d","a%d":%[1]d}`, i, i%2), now+uint32(1+i)))
	}
	r.at(now, fieldStep(kv.IndexAdd, x))
	r.at(now, fieldStep(kv.IndexBuild, x))
	require.Equal(t, rows/2, r.requireMirrored(x))
}

func (w *lazyTwins) deleteLargeKey(x *fieldindex.Index) {
	writes := []kv.Write{fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x)}
	for i := range w.lazy.limits.Records + 10 {
		writes = append(writes, put("h", fmt.Sprintf("f%04d", i), "1", 0))
	}
	writes = append(writes, &kv.Edit{HashKey: []byte("h"), Ops: object.AppendOp(nil, object.Delete, 0, 0), Lazy: true})
	for _, write := range writes {
		w.onLazy(entry(w.header(command.KindWrites), write))
	}
}

func TestALargeDeleteNeedsAPassOnlyForManyIndexedRecords(t *testing.T) {
	for _, c := range []struct {
		prefix    string
		level     int32
		needsPass bool
	}{
		{"other", release.Latest, false},
		{"f001", release.Latest, false},
		{"f", release.Latest, true},
		{"", release.Latest, true},
		{"other", int32(release.UnindexedDeletes) - 1, true},
	} {
		w := newLazyTwins(t, nil, c.level)
		w.lazy.limits = EagerLimits
		x := fieldIndex(t, c.prefix, "$value")
		w.deleteLargeKey(x)
		require.Equal(t, c.needsPass, w.lazy.State().Deferred.OwesAny(), c)
		if entries := w.lazy.requireMirrored(x); !c.needsPass {
			require.Zero(t, entries, c)
		}
	}
}

// unindexedDeleteLog deletes a large hash key of which an index covers one record.
func unindexedDeleteLog(t *testing.T) [][]byte {
	w, x := newLazyTwins(t, nil, release.Latest), fieldIndex(t, "f0001", "$value")
	w.deleteLargeKey(x)
	require.Nil(t, w.lazy.State().Deferred)
	return w.log
}

func TestLogOfAnUnindexedDelete(t *testing.T) { require.NotEmpty(t, unindexedDeleteLog(t)) }
