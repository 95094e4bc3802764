package gate_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// coldShard stores a record under each hash key, whose value is that key. Its disk is fast, but one get
// waits for it until the release. So later gets are batched even if they arrive one by one, as behind a read barrier.
func coldShard(t *testing.T, blocks int32, hashKeys []string) (*stalledDisk, *gatetest.Node) {
	disk, p := newStalledDisk(t)
	for _, hashKey := range hashKeys {
		p.Must(t, gatetest.PutCall("root", hashKey, hashKey))
	}
	disk.blocks.Store(blocks)
	p.Begin(gatetest.GetCall("bob", "the first cold and slow one"))
	p.Await("the first get at the disk", func() bool { return disk.waiting.Load() == 1 })
	disk.fast.Store(true)
	disk.awaited.Store(0)
	return disk, p
}

// startGets begins the gets as one burst. The channel gives their values as they are answered.
func startGets(t *testing.T, p *gatetest.Node, hashKeys []string) <-chan string {
	values := make(chan string, len(hashKeys))
	var answered sync.WaitGroup
	var calls []*route.Call
	for _, hashKey := range hashKeys {
		c := gatetest.GetCall("bob", hashKey)
		c.Done = func(c *route.Call) {
			defer answered.Done()
			if c.Err != nil || string(c.Record.Value) != hashKey {
				t.Errorf("%s: got %q, %v", hashKey, c.Record.Value, c.Err)
			}
			values <- hashKey
		}
		calls = append(calls, c)
	}
	answered.Add(len(calls))
	p.Router.Start(calls...)
	go func() {
		answered.Wait()
		close(values)
	}()
	return values
}

func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint(prefix, i))
	}
	return keys
}

func remaining(values <-chan string) (all []string) {
	for v := range values {
		all = append(all, v)
	}
	return all
}

func TestNobodyWaitsForBlocksThatArriveDuringTheirBatch(t *testing.T) {
	keys := numbered("cold", 200)
	disk, p := coldShard(t, 1, keys)
	require.ElementsMatch(t, keys, remaining(startGets(t, p, keys)))
	require.Zero(t, disk.awaited.Load())
}

func TestBatchedGetsMayLackSeveralBlocks(t *testing.T) {
	keys := numbered("cold", 200)
	_, p := coldShard(t, 3, keys)
	require.ElementsMatch(t, keys, remaining(startGets(t, p, keys)))
}

func TestLateBlockHoldsUpNoLaterBatch(t *testing.T) {
	keys := append([]string{"cold and slow"}, numbered("cold", 200)...)
	disk, p := coldShard(t, 1, keys)
	values := startGets(t, p, keys)
	for range len(keys) - 16 {
		require.NotEqual(t, keys[0], <-values)
	}
	disk.release()
	require.Contains(t, remaining(values), keys[0])
}

func TestCachedGetsDoNotWaitForTheLookupsOfAColdShard(t *testing.T) {
	const each = 100
	keys := append(numbered("tedious", each), numbered("cached", each)...)
	disk, p := coldShard(t, 1, keys)
	values := startGets(t, p, keys)
	for range each {
		require.True(t, strings.HasPrefix(<-values, "cached"))
	}
	disk.release()
	require.ElementsMatch(t, keys[:each], remaining(values))
}
