package host

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLowDiskEmptiesTheTrash(t *testing.T) {
	n := startNode(t)
	dir := filepath.Join(n.o.Dir, "trash", "1.0.1-cd.1700000002")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	_, available := n.Disk().Space()
	n.Disk().SetLowWater(available / 4 * 3) // low, and not full
	n.Poke()
	require.Eventually(t, func() bool { return !exists(dir) }, time.Minute, time.Millisecond)
}

func TestParentHoldsItsChildUntilTheMetasLetGo(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	require.False(t, r.HoldsChild())
	parent, _ := splitting(int32(r.Slots().To))
	n.step(parent) // flushes
	n.step(parent) // proposes
	require.Eventually(t, r.HoldsChild, time.Minute, time.Millisecond)
	parent, _ = splitting(middle)
	n.step(parent)
	require.False(t, r.HoldsChild())
}
