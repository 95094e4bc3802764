package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// Repair would otherwise count on the moved replica, and remove another one.
func TestCorruptionMovesWithAReplica(t *testing.T) {
	for name, damage := range map[string]error{"sound": nil, "damaged": engine.ErrCorruption} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t)
			before := n.leader(0)
			before.NoteDamage(damage)
			tag, err := n.AddDisk("new:" + t.TempDir())
			require.NoError(t, err)
			_, err = n.Move(1, 0, "", tag)
			require.NoError(t, err)

			var after *Replica
			n.await("the moved replica", func() bool {
				after, _ = n.Lookup(1, 0)
				return after != nil && after.Dir() != before.Dir()
			})
			require.Equal(t, damage, after.Damage())
			require.Equal(t, damage != nil, after.Report().Error != "")
		})
	}
}
