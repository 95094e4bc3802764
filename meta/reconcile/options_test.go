package reconcile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestDefaultsAreThoseOfTheManual(t *testing.T) {
	for nodes, copies := range map[int]int{3: 16, 67: 16, 68: 17, 1000: 250} {
		d := catalog.New().Draft()
		for id := range int64(nodes) {
			d.Nodes[id] = &catalog.Node{ID: id}
		}
		want := Knobs{RepairDelay: time.Minute, CopiesPerNode: 4, Copies: copies, BalanceMoves: copies / 8, ShardSize: 16 << 30, ShardWrites: 10000}
		require.Equal(t, want, DefaultKnobs(time.Minute).With(d.State()))
	}
	few := state(t, &catalog.SetOption{Name: "copies", Value: 1}, &catalog.SetOption{Name: "of a newer release", Value: 1})
	require.Equal(t, 1, Knobs{}.With(few).BalanceMoves, "balancing never stops by rounding")
}

func TestBoundsOfOptions(t *testing.T) {
	for _, tc := range []struct{ name, good, bad string }{
		{"replica_repair_delay", "1s", "999ms"}, {"replica_repair_delay", "2400h0m0s", "2400h1s"},
		{"copies", "1", "0"}, {"copies", "1000", "1001"},
		{"shard_size", "0", "1GB"}, {"shard_size", "1000000000", "1000000001"}, {"hide_contents", "off", "false"},
	} {
		c, err := SetOption(tc.name, tc.good)
		require.NoError(t, err)
		require.Equal(t, tc.good, OptionText(c))
		_, err = SetOption(tc.name, tc.bad)
		require.ErrorContains(t, err, tc.bad)
	}
}
