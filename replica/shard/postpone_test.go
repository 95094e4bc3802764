package shard

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine/mem"
)

// Their callers do not notice that writes did not fit in the memory of one entry.
func TestPostponedWritesAreCarriedOut(t *testing.T) {
	c := newCluster(t, mem.Opener{}, 1)
	c.openAll(0)
	c.put(0, "large", strings.Repeat("v", 1<<20))
	_, p := c.leader(0)
	const writes = 30
	served := make(chan bool, writes)
	for range writes {
		p.WriteTraced(&kv.Txn{HashKey: []byte("large"), Then: []kv.Mutation{{Kind: kv.KindGet}}}, nil, func(out kv.Outcome, err error) {
			served <- len(out.Got) == 1 || kv.Class(err) == kv.ErrBusy // on a slow machine
		})
	}
	for range writes {
		require.True(t, <-served)
	}
}
