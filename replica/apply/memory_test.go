package apply

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

var megabyte = strings.Repeat("v", 1<<20)

func txnOf(steps ...kv.Mutation) kv.Write { return &kv.Txn{HashKey: []byte("h"), Then: steps} }

func TestEntryMakesBoundedMemory(t *testing.T) {
	for name, w := range map[string]kv.Write{
		"shown":     mutateIf("h", when(kv.IfAbsent, "s", "", true), drop("other")),
		"got":       txnOf(kv.Mutation{Kind: kv.KindGet, SortKey: []byte("s")}),
		"rewritten": txnOf(kv.Mutation{Kind: kv.KindExpire, SortKey: []byte("s")}),
	} {
		r := newReplica(t)
		r.do(put("h", "s", megabyte, 0))
		outs := r.at(now, append(slices.Repeat([]kv.Write{w}, 20), put("h", "last", "v", 0))...)
		require.InDelta(t, maxMade>>20, slices.IndexFunc(outs, func(o kv.Outcome) bool { return o.Postponed }), 1, name)
		r.requireStored("h", "last", "v", 0)
		require.False(t, r.do(w).Postponed, "each entry begins anew")
	}
}

func TestTxnThatReadsTooMuchChangesNothing(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "stored", megabyte, 0))
	for _, k := range []string{"stored", "new"} {
		gets := slices.Repeat([]kv.Mutation{{Kind: kv.KindGet, SortKey: []byte(k)}}, maxTxnRead>>20+1)
		require.Equal(t, kv.Invalid, r.do(txnOf(slices.Insert(gets, 0, set("new", megabyte, 0))...)).Status, k)
		r.requireAbsent("h", "new")
		require.Len(t, r.do(txnOf(gets[1:5]...)).Got, 4)
	}
}
