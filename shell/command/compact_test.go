package command

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestCompaction(t *testing.T) {
	progress := func(s *testShell, times int, percent int32) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, times, fakekv.Action{Reply: &wire.QueryAppManualCompactResponse{Err: codeOK, Progress: &percent}})
	}
	start := func(s *testShell) <-chan *wire.StartAppManualCompactRequest {
		return capture(s, frame.RPCStartManualCompact, wire.NewStartAppManualCompactRequest, &wire.StartAppManualCompactResponse{Err: codeOK})
	}
	scenario(t, "flags reach the servers", func(t *testing.T, s *testShell) {
		requests := start(s)
		s.ok("manual-compaction start -a other -c 2 -b")
		q := <-requests
		require.Equal(t, []any{"other", int32(2), true}, []any{q.AppName, q.GetMaxRunningCount(), q.GetBottommost()})
	})
	scenario(t, "the wait outlasts the time of a command", func(t *testing.T, s *testShell) {
		start(s)
		progress(s, 0, 100)
		progress(s, int(2*s.Timeout/poll), 99)
		begin := time.Now()
		require.Contains(t, s.ok("compact start --wait"), "is done")
		require.Equal(t, 2*s.Timeout, time.Since(begin))
	})
	scenario(t, "but one question does not", func(t *testing.T, s *testShell) {
		start(s)
		s.kv.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, 0, fakekv.Action{Silence: true})
		s.ctrlCAfter(2 * s.Timeout)
		s.ends(ExitInDoubt, "compact start --wait")
	})
}

func TestWhichTableIsDoubled(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := capture(s, frame.RPCStartPartitionSplit, wire.NewStartPartitionSplitRequest, &wire.StartPartitionSplitResponse{Err: codeOK})
		for line, want := range map[string]string{
			"table double":                         "temp 8",
			"table double other":                   "other 4",
			"table double other 2":                 "other 2", // a script that runs again must not double again
			"partition-split start -a other -p 16": "other 16",
		} {
			s.ok(line)
			q := <-requests
			assert.Equal(t, want, fmt.Sprint(q.AppName, " ", q.NewPartitionCount_), line)
		}
		s.Table = ""
		s.rejects(map[string]string{"table double": "no table", "compact start": "no table", "compact status": "no table"})
	})
}

func TestStatusAndJobAgreeOnACompaction(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for reply, running := range map[*wire.QueryAppManualCompactResponse]bool{
			{Err: codeOK, Progress: new(int32(0))}:     true,
			{Err: codeOK, Progress: new(int32(99))}:    true,
			{Err: codeOK, Progress: new(int32(100))}:   false,
			{Err: base.ErrorCodeOf(code.InvalidState)}: false,
		} {
			s.kv.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, 0, fakekv.Action{Reply: reply})
			assert.Equal(t, running, s.object("compact status")["running"])
			assert.Equal(t, running, s.run("job show compact:temp") == ExitOK)
		}
	})
}

// The whole verb may take a day, but its request has the usual timeout. And unless that is accepted,
// the 100 percent of an earlier compaction are not its success.
func TestCompactionThatDoesNotStart(t *testing.T) {
	for exit, fault := range map[int]fakekv.Action{ExitInDoubt: {Silence: true}, ExitRefused: {Error: "ERR_ACL_DENY"}} {
		scenario(t, fmt.Sprint("status ", exit), func(t *testing.T, s *testShell) {
			s.adminReplies(frame.RPCQueryManualCompactStatus, &wire.QueryAppManualCompactResponse{Err: codeOK, Progress: new(int32(100))})
			s.kv.Script(fakekv.Match{RPC: frame.RPCStartManualCompact}, 0, fault)
			s.ctrlCAfter(s.Timeout + time.Second)
			s.ends(exit, "compact start --wait")
		})
	}
}

// Two operators who both confirm "8 instead of 4" must not end up with 16 partitions.
func TestDoublingSendsTheCountThatWasConfirmed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		sent := capture(s, frame.RPCStartPartitionSplit, wire.NewStartPartitionSplitRequest, &wire.StartPartitionSplitResponse{Err: codeOK})
		s.Interactive, s.Enabled = true, true
		s.More = func(string) (string, error) {
			doubled := &wire.ConfigurationListAppsResponse{Err: codeOK}
			doubled.Infos = append(doubled.Infos, &wire.AppInfo{AppName: "temp", AppID: 1, PartitionCount: 8})
			capture(s, frame.RPCListApps, wire.NewConfigurationListAppsRequest, doubled)
			return "temp", nil
		}
		require.Contains(t, s.ok("table double"), "8 partitions instead of 4")
		require.EqualValues(t, 8, (<-sent).NewPartitionCount_)
	})
}
