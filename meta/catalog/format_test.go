package catalog

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
)

// TestStoredFormat pins the bytes of every command and of a snapshot. A round trip cannot show that
// a kind was renumbered or two fields changed places, but a server that reads its old log would.
func TestStoredFormat(t *testing.T) {
	datadriven.RunTest(t, "testdata/format", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "snapshot" {
			return fmt.Sprintf("%x\n", filledState(t).Snapshot())
		}
		withEvents := &WithEvents{Command: &TableReady{TableID: 1}}
		fill(reflect.ValueOf(&withEvents.Events).Elem(), ascending())
		var out strings.Builder
		for _, c := range append(filledCommands(counting()), withEvents) {
			if _, own := c.(*ChangeAccess); !own { // package auth defines its text
				fill(reflect.ValueOf(c).Elem(), ascending())
				fmt.Fprintf(&out, "%T %x\n", c, Encode(c))
			}
		}
		return out.String()
	})
}

// ascending gives each field another number.
func ascending() func() int64 {
	n := int64(0)
	return func() int64 { n++; return n }
}

// filledState has something in every field that is stored. It makes no sense as a catalog.
func filledState(t *testing.T) *State {
	s, table, node, next := New(), new(Table), new(Node), ascending()
	for _, part := range []any{
		&s.Index, &s.Version, &s.Edited, &s.base, &s.Settings, table, node,
		&s.metas, &s.purged, &s.history, &s.events, &s.plans, &s.modules,
	} {
		require.True(t, fill(reflect.ValueOf(part).Elem(), next), "%T", part)
	}
	replicas := table.Shards[0].Replicas
	replicas[0].Voting, replicas[1].Leaving = false, false // so that the order of the flags shows
	s.nodes[node.ID] = node
	s.nodes[9999] = &Node{ID: 9999, RPCAddress: "a"}
	s.load(map[int32]*Table{table.ID: table})
	return s
}
