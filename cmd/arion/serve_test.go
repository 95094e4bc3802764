package main

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
)

// fakeServer runs a function when it is closed.
type fakeServer func(context.Context) error

func (fakeServer) Addr() string                      { return "fake:1" }
func (fakeServer) Ready() error                      { return nil }
func (s fakeServer) Close(ctx context.Context) error { return s(ctx) }

// servable are settings whose ports are always free. What serve sets for the whole process is undone after the test.
func servable(t *testing.T) *config.Config {
	t.Setenv("GOMAXPROCS", "left alone")
	limit := debug.SetMemoryLimit(-1)
	t.Cleanup(func() { debug.SetMemoryLimit(limit) })
	cfg := config.Default()
	cfg.Node.Dir, cfg.Log.Level = t.TempDir(), "error"
	cfg.RPC.Listen, cfg.Raft.Listen, cfg.Gossip.Listen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	return cfg
}

func locked(dir string) bool {
	lock, err := dirlock.Acquire(dir)
	if err == nil {
		lock.Release()
	}
	return err != nil
}

func TestDirectoryIsLockedFromBeforeOpenUntilAfterClose(t *testing.T) {
	cfg := servable(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		start := time.Now()
		err := serve(ctx, cfg, "replica", func(context.Context, *config.Config, *logrus.Logger) (server.Server, error) {
			require.True(t, locked(cfg.Node.Dir))
			return fakeServer(func(closing context.Context) error {
				runtime.GC() // would close a lock file that nobody refers to
				<-closing.Done()
				require.True(t, locked(cfg.Node.Dir))
				return io.ErrShortWrite
			}), nil
		})
		require.ErrorIs(t, err, io.ErrShortWrite, "an unclean stop is reported")
		require.Equal(t, time.Hour+server.CloseTimeout, time.Since(start), "closing has a time limit of its own")
		require.False(t, locked(cfg.Node.Dir))
	})
}

func TestEachStepOfAStartFailing(t *testing.T) {
	cfg, opened := servable(t), 0
	start := func() error {
		return serve(t.Context(), cfg, "meta", func(context.Context, *config.Config, *logrus.Logger) (server.Server, error) {
			opened++
			return nil, errors.New("log is damaged")
		})
	}
	require.EqualError(t, start(), "start meta server on 127.0.0.1:0: log is damaged")

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	cfg.Gossip.Listen = taken.Addr().String()
	require.ErrorContains(t, start(), "start meta server: the gossip port")

	lock, err := dirlock.Acquire(cfg.Node.Dir)
	require.NoError(t, err)
	defer lock.Release()
	require.ErrorContains(t, start(), "in use by process", "the same server started twice hears of that, not of its ports")
	require.Equal(t, 1, opened)
}

func TestEnvironmentHasTheLastWordOnProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for env, want := range map[string]int{"": 6, "3": 3} {
		t.Setenv("GOMAXPROCS", env)
		runtime.GOMAXPROCS(3)
		addProcs(false)
		require.Equal(t, want, runtime.GOMAXPROCS(0))
	}
}
