package meta

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/skip"
)

// TestRefused: a node that another catalog gave its data to, or a later one, is told why it is turned away; no table is made
// while the catalog may have lost what the node holds.
func TestRefused(t *testing.T) {
	skip.IfShort(t)
	data := []*arion.ReplicaReport{{TableID: 77, TableNumber: 5, Group: 5, ReplicaID: 1, State: arion.ReplicaState_KEPT}}
	for name, tc := range map[string]struct {
		tables  bool // the catalog has some
		cluster string
		data    []*arion.ReplicaReport
		claim   func(*arion.CatalogPosition)
		hint    string // empty: it is accepted
		blocks  bool
	}{
		"name of another cluster": {cluster: "other", data: data, hint: `the meta servers belong to cluster "test"`},
		"another cluster, no tables here": {data: data, claim: func(p *arion.CatalogPosition) { p.ClusterID++ },
			hint: "a different cluster with the same name", blocks: true},
		"another cluster": {tables: true, data: data, claim: func(p *arion.CatalogPosition) { p.ClusterID++ },
			hint: "a different cluster with the same name"},
		"another cluster, no data": {claim: func(p *arion.CatalogPosition) { p.ClusterID++ }},
		"unknown era": {tables: true, data: data, claim: func(p *arion.CatalogPosition) { p.Era++ },
			hint: "does not contain the era", blocks: true},
		"later version": {tables: true, data: data, claim: func(p *arion.CatalogPosition) { p.Version += 1000 },
			hint: "this catalog is an older copy", blocks: true},
		"same place":           {tables: true, data: data},
		"no place, known data": {tables: true, claim: func(p *arion.CatalogPosition) { *p = arion.CatalogPosition{} }},
		"no place, unknown data": {tables: true, data: data, claim: func(p *arion.CatalogPosition) { *p = arion.CatalogPosition{} },
			hint: "does not contain table 77", blocks: true},
		"unknown era, nothing to do": {claim: func(p *arion.CatalogPosition) { p.Era++ }},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 1, 3, func(t *testing.T, c *cluster) {
				c.leader()
				if tc.tables {
					c.create(0, "t", 1, 1, true)
				}
				n := c.nodes[0]
				require.Eventually(t, func() bool { return n.lookup(func() bool { return n.obeyed != nil }) }, patience, time.Millisecond)
				n.set(func() {
					n.extra, n.claim, n.lastErr = tc.data, tc.claim, code.Unknown
					if tc.cluster != "" {
						n.cluster = tc.cluster
					}
				})
				want := code.OK
				if tc.hint != "" {
					want = code.InconsistentState
				}
				require.Eventually(t, func() bool { return n.lookup(func() bool { return n.lastErr == want }) }, patience, time.Millisecond)
				require.True(t, n.lookup(func() bool { return strings.Contains(n.hint, tc.hint) && len(n.gone) == 0 }), "%q, nothing goes", tc.hint)
				got, _ := c.create(0, "new", 1, 1, true)
				require.Equal(t, tc.blocks, got == code.InconsistentState, got)
			})
		})
	}
}
