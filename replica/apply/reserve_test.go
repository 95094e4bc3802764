package apply

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// A deleted key lies once in the overlay, once in the feed, and twice in the batch. That is twice the batch's size.
func TestLargeOrderedDeleteAllocatesItsBuffersOnce(t *testing.T) {
	skip.IfShort(t)
	r := indexedReplica(t, 0)
	r.write(steps(ownedRecords(longKey, 1, 200)...))
	for _, removal := range orderedRemovals(longKey, 1) {
		r.restart()
		e, err := command.Decode(quietly(steps(removal...)))
		require.NoError(t, err)
		e.Level, e.Follow = release.Latest, true
		var b engine.Batch
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = r.Apply(r.engine, e, r.State().AppliedIndex+1, &b, nil)
		require.NoError(t, err)
		r.AppendState(&b)
		runtime.ReadMemStats(&after)
		require.Greater(t, stagedBytes(&b), 2*200*len(longKey))
		require.Less(t, int(after.TotalAlloc-before.TotalAlloc), stagedBytes(&b)*5/2, "step %v", removal[0].Act)
	}
}
