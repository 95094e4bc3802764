package history

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/load"
)

// servers are recorders that call each other directly.
type servers struct {
	t        *testing.T
	mu       sync.Mutex
	commands map[string]*remotecmd.Registry
}

// start runs a server that answers 10 reads a second on each table, 2 % of them slowly, until stop is called.
func (s *servers) start(addr string, tables ...string) (stop func()) {
	began := time.Now()
	r := Start(Options{
		Self: addr,
		Read: func() Reading {
			up := time.Since(began)
			n := uint64(10 * up.Seconds())
			reading := Reading{Tables: map[string]load.Sums{}, Failed: n / 10, CPU: up / 2, DiskUsed: 1, DiskCapacity: 4}
			for _, name := range tables {
				reading.Tables[name] = load.Sums{Reads: load.Histogram{Count: n, Buckets: map[float64]uint64{0.001: n - n/50, 0.008: n, 0.016: n}}}
			}
			return reading
		},
		Peers: func() []string {
			s.mu.Lock()
			defer s.mu.Unlock()
			return slices.DeleteFunc(slices.Collect(maps.Keys(s.commands)), func(peer string) bool { return peer == addr })
		},
		Ask: func(_ context.Context, peer, command string, args ...string) (string, error) {
			return s.call(peer, command, args...), nil
		},
	})
	s.t.Cleanup(r.Close)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands[addr] = remotecmd.New()
	r.Register(s.commands[addr])
	return func() {
		r.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.commands, addr)
	}
}

func (s *servers) call(addr, command string, args ...string) string {
	s.mu.Lock()
	commands := s.commands[addr]
	s.mu.Unlock()
	return commands.Call(command, args)
}

func (s *servers) history(addr string, args ...string) (h ops.History) {
	require.NoError(s.t, json.Unmarshal([]byte(s.call(addr, ops.HistoryCommand, args...)), &h))
	return h
}

func simulate(t *testing.T, test func(*testing.T, *servers)) {
	synctest.Test(t, func(t *testing.T) { test(t, &servers{t: t, commands: map[string]*remotecmd.Registry{}}) })
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestHistorySurvivesARestartOfEachServerInTurn(t *testing.T) {
	simulate(t, func(t *testing.T, s *servers) {
		addrs, stops := []string{"a", "b", "c", "d"}, map[string]func(){}
		for _, addr := range addrs {
			stops[addr] = s.start(addr, "users")
		}
		reads := ops.Activity{Reads: 600, ReadP99: 8}
		first := ops.Sample{Minute: time.Now().Unix() / 60, Seconds: 60, Activity: reads, Failed: 60, CPUSeconds: 30, DiskUsed: 1, DiskCapacity: 4}
		pass(2 * time.Minute)
		require.ElementsMatch(t, []string{"d", "a", "b"}, slices.Collect(maps.Keys(s.history("a", "15"))))
		for i, addr := range addrs {
			stops[addr]()
			require.Equal(t, first, s.history(addrs[(i+1)%len(addrs)], "15")[addr][0], "the copy of the stopped server %s", addr)
			s.start(addr, "users")
			pass(3 * interval)
		}
		for _, addr := range addrs {
			require.Equal(t, first, s.history(addr, "15")[addr][0], addr)
		}
	})
}

func TestHistoryIsBounded(t *testing.T) {
	simulate(t, func(t *testing.T, s *servers) {
		var tables []string
		for i := range maxTables + 1 {
			tables = append(tables, fmt.Sprintf("t%02d", i))
		}
		stop := s.start("busy", tables...)
		pass(time.Minute)
		require.False(t, s.history("busy", "5", tables[0])["busy"][0].Partial)
		require.True(t, s.history("busy", "5", tables[maxTables])["busy"][0].Partial)
		require.EqualValues(t, 600*len(tables), s.history("busy", "5")["busy"][0].Reads)
		stop()

		s.start("a")
		for i := range maxNodes + 2 {
			stop := s.start(fmt.Sprint("visitor", i))
			pass(time.Minute)
			stop()
		}
		require.Len(t, s.history("a", "60"), maxNodes)
		pass(25 * time.Hour)
		require.Equal(t, "null", s.call("a", ops.HistoryCopyCommand, "visitor9", "0"))
		var own []ops.Sample
		require.NoError(t, json.Unmarshal([]byte(s.call("a", ops.HistoryCopyCommand, "a", "0")), &own))
		require.Len(t, own, ops.HistoryMinutes+1)
	})
}

func TestBadArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *servers) {
		s.start("a")
		require.Contains(t, s.call("a", ops.HistoryCommand), "error: expected a number of minutes")
		require.Contains(t, s.call("a", ops.HistoryCommand, "1441"), "from 1 to 1440")
		require.Contains(t, s.call("a", ops.HistoryCopyCommand, "a", "soon"), `"soon" is not a time in minutes`)
	})
}
