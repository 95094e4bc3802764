package cluster

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/skip"
)

// seeds runs a simulation once, or with as many seeds as ARION_SEEDS says.
func seeds(t *testing.T, test func(*testing.T, *World, *rand.Rand)) {
	n, _ := strconv.Atoi(os.Getenv("ARION_SEEDS"))
	for seed := range uint64(max(n, 1)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			Simulate(t, seed, func(t *testing.T, w *World) { test(t, w, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// quiet is the log for servers that are expected to complain.
func quiet() io.Writer {
	if os.Getenv("ARION_TEST_LOG") != "" {
		return nil
	}
	return io.Discard
}

// startStopped starts every server that does not run, and lets none lose power any more.
func startStopped(c *Cluster) {
	for _, name := range c.Names() {
		c.PowerOffAfter(name, 0)
		c.KillAfter(name, 0)
		if !c.Running(name) {
			c.Restart(name)
		}
	}
	c.WaitReady()
}

// requireNoDamage fails if a replica has not opened, or has been given up and replaced.
func requireNoDamage(t *testing.T, c *Cluster) {
	t.Helper()
	c.Eventually("all replicas serve", func() error {
		out, errs, status := c.Shell(t.Context(), "doctor")
		if status != 0 {
			return errors.New(out + errs)
		}
		return nil
	})
	for _, name := range c.Replicas() {
		trash, _ := fsys.ReadDir(c.Dir(name) + "/trash")
		require.Empty(t, trash, name)
	}
}

func TestPowerFailuresLoseNothingAcknowledged(t *testing.T) {
	seeds(t, func(t *testing.T, w *World, r *rand.Rand) {
		c := w.Start(Options{Log: quiet(), Change: func(_ string, cfg *config.Config) { cfg.Raft.SnapshotEntries = 20 }})
		mustShell(t, c, "create", "t")
		table := c.Connect().Table("t")
		const rounds, each = 5, 40
		for round := range rounds {
			// One replica falls behind, and needs a snapshot when the power is about to fail.
			late := c.Replicas()[r.IntN(3)]
			c.Kill(late)
			write(t, c, table, round*each, (round+1)*each)
			for _, name := range c.Names() {
				c.PowerOffAfter(name, 1+r.IntN(200))
				c.KillAfter(name, 1+r.IntN(200))
			}
			if err := c.TryRestart(late); err != nil {
				require.ErrorIs(t, err, ErrCrashed)
			}
			time.Sleep(time.Duration(r.IntN(1500)) * time.Millisecond)
			c.Shell(t.Context(), "shard", "split", fmt.Sprintf("t.%d", round))
			c.PowerOff(c.Names()...)
			startStopped(c)
			verify(t, c, table, (round+1)*each)
		}
		requireNoDamage(t, c)
	})
}

func TestPowerFailsDuringTheFirstStart(t *testing.T) {
	skip.IfShort(t)
	Simulate(t, 1, func(t *testing.T, w *World) {
		c := w.Start(Options{Replicas: 1, Log: quiet()})
		for step := 1; ; step++ {
			name := c.AddReplica()
			c.PowerOffAfter(name, step)
			err := c.TryRestart(name)
			if err == nil {
				require.Greater(t, step, 20)
				return
			}
			require.ErrorIs(t, err, ErrCrashed)
			require.NoError(t, c.TryRestart(name), "after step %d", step)
			c.Kill(name)
		}
	})
}

func TestFullAndFailedDisks(t *testing.T) {
	Simulate(t, 1, func(t *testing.T, w *World) {
		c := w.Start(Options{Log: quiet()})
		mustShell(t, c, "create", "t")
		table := c.Connect().Table("t")
		c.Disk("replica1").Fail(syscall.EIO)
		write(t, c, table, 0, 20)
		require.False(t, c.Running("replica1"), "a server ends when its raft log fails")
		c.Disk("replica1").Fail(nil)
		c.Restart("replica1")

		for _, name := range c.Replicas() {
			c.Disk(name).SetCapacity(c.Disk(name).Used())
		}
		c.Eventually("writes are refused", func() error {
			err := table.Set(t.Context(), []byte("k"), nil, nil)
			if err == nil || !strings.Contains(strings.ToLower(err.Error()), "disk") {
				return fmt.Errorf("got %v", err) //nolint:errorlint // it may be nil
			}
			return nil
		})
		for _, name := range c.Replicas() {
			c.Disk(name).SetCapacity(0)
		}
		write(t, c, table, 20, 40)
		verify(t, c, table, 40)
	})
}

func TestWrongClocksAreOutvoted(t *testing.T) {
	Simulate(t, 1, func(t *testing.T, w *World) {
		c := w.Start(Options{Log: quiet()})
		mustShell(t, c, "create", "t")
		mustShell(t, c, "set", "--table", "t", "k", "s", "v", "600")
		require.NoError(t, c.SetClock("replica1", time.Hour))
		c.SetDrift("replica2", 0.05)
		time.Sleep(40 * time.Second)
		require.Contains(t, mustShell(t, c, "get", "--table", "t", "k", "s"), "v")
		out, _, _ := c.Shell(t.Context(), "doctor")
		require.Contains(t, out, c.Addr("replica1"))
		require.Contains(t, out, c.Addr("replica2"))
		require.NotContains(t, out, c.Addr("replica3"))
	})
}
