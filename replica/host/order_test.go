package host

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTablesInDemandOpenFirst(t *testing.T) {
	h := &Host{ctx: t.Context(), openQueue: make(chan struct{}, 1), demanded: []int32{3, 5}}
	var order []int32
	h.mu.Lock()
	for _, table := range []int32{4, 5, 1, 3, 2} {
		h.startLocked(&slot{id: shardID{table: table}}, func(s *slot) { order = append(order, s.id.table) })
	}
	h.mu.Unlock()
	h.wg.Wait()
	require.Equal(t, []int32{3, 5, 1, 2, 4}, order)
}
