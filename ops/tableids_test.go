package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTablesBeyondTheBoundOfPegasusClients(t *testing.T) {
	for name, tc := range map[string]struct {
		table Table
		found int
	}{
		"at the bound":         {Table{ID: 271_181, Partitions: 256, Model: "records"}, 0},
		"beyond it":            {Table{ID: 271_182, Partitions: 256, Model: "records"}, 1},
		"with more partitions": {Table{ID: 271_181, Partitions: 2048, Model: "records"}, 1},
		"after a swap":         {Table{ID: 1, RouteID: 736_001, Partitions: 8, Model: "records"}, 1},
		"of other clients":     {Table{ID: 736_001, Partitions: 8, Model: "bins"}, 0},
	} {
		d := &doctor{now: &Cluster{Tables: []Table{tc.table}}}
		d.tableIDs()
		require.Len(t, d.found, tc.found, name)
	}
}
