package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
)

// The server closes raft after the service, so Close must leave no request running. It must not sit
// out a creation's timeout either, and must not tell its client that nothing was done.
func TestCloseAnswersARequestThatWaitsForItsTable(t *testing.T) {
	l, r := newLeader(t, 1), admin.NewConfigurationCreateAppResponse()
	l.stalled = true
	call, committed, answered := l.dial(), l.Changed(), make(chan error, 1)
	go func() {
		answered <- call(frame.RPCCreateApp, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)}, r)
	}()
	<-committed

	l.Close()
	require.Zero(t, l.running.Load())
	require.NoError(t, <-answered)
	require.Equal(t, code.Timeout, r.Err.Code())
	require.Contains(t, r.GetHintMessage(), "unknown")
}

// An overloaded meta server turns work away, but its peers must not take it for dead.
func TestOverloadedServerStillTellsItsStatus(t *testing.T) {
	l, status := newLeader(t, 0), arion.NewStatusResponse()
	call := l.dial()
	l.running.Store(maxRunning)

	require.Equal(t, code.Busy, code.Of(call(frame.RPCArionSync, syncOf(1, "c", nil), &nothing{})))
	for _, name := range []string{remoteCommand, remoteCommand + forwarded} {
		require.Equal(t, code.Busy, code.Of(call(name, &admin.Command{Cmd: "node.list"}, new(base.String))), name)
	}
	require.NoError(t, call(frame.RPCArionStatus, arion.NewStatusRequest(), status))
	require.Equal(t, l.o.Self.NodeID, status.Node.NodeID)

	l.running.Store(0)
	require.NoError(t, call(frame.RPCArionSync, syncOf(1, "c", nil), &nothing{}))
}

// Commands that ask other servers are needed most when some of those hang. They ask all at once, so
// the wait does not grow with the cluster.
func TestServersThatHangCostOneTimeout(t *testing.T) {
	for command, want := range map[string]time.Duration{
		"meta.list":         presentTimeout,
		"upgrade.status":    whoTimeout,
		"shard.recover all": confirmTimeout,
		"bulk_load.list":    loadAskTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, 6), time.Now()
			l.recordMetas(5)
			l.create("a", 1, 2, 3)
			l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
			l.silence(1, 2, 3)
			l.o.Caller = hanging{}

			l.says(command)
			require.Equal(t, want, time.Since(began), command)
		})
	}
}
