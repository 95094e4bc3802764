package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/table"
)

func TestTenuresOfDepartedReplicasEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Host
		left := Tenure{Table: &table.Table{Routes: []*arion.TableRoute{{ID: 1, PartitionCount: 2}}}, Until: time.Now()}
		h.serving.Store(&serving{departed: []Tenure{left}})
		time.Sleep(tenureMemory)
		h.publishLocked()
		require.Len(t, h.Tenures(1), 1)
		require.Empty(t, h.Tenures(2))
		time.Sleep(time.Second)
		require.Empty(t, h.Tenures(1), "though nothing was published since")
		h.publishLocked()
		require.Empty(t, h.serving.Load().departed)
	})
}
