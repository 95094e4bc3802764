package chaos

import (
	"context"
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/seed"
)

// The onebox is killed under a write load, again and again. After each restart
// every acknowledged write is there and counters are exact.
func TestOneboxKilled(t *testing.T) {
	rng := seed.Rand(t)
	port := ports.Reserve(t, 4)
	args := launch.OneboxArgs(t.TempDir(), port, "--table", "chaos:8")
	box := launch.Ready(t, exec.Command(cluster.Binary(t), args...))
	c := cluster.Connect(t, []string{fmt.Sprint("127.0.0.1:", port)})
	ledger := NewLedger(c.Table("chaos"), 16)
	for kill := range *killsFlag {
		loadUntil(t, ledger, 200, func() {
			time.Sleep(time.Duration(rng.IntN(700)) * time.Millisecond) // a random moment, not a wait
			box.End(syscall.SIGKILL)
		})
		start := time.Now()
		box = launch.Ready(t, exec.Command(cluster.Binary(t), args...))
		ready := time.Since(start)
		require.NoError(t, ledger.Verify(context.Background()), "after kill %d", kill+1)
		t.Logf("kill %d: %v; ready again after %v", kill+1, ledger, ready.Round(time.Millisecond))
	}
}
