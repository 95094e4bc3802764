package pegasus

import (
	"strings"
	"testing"
	"time"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// moved returns a server that has handed its shard over, a client of that time for each user, and one
// of the new leader.
func moved(t *testing.T, users ...string) (former *server, old []*peer, direct *peer) {
	t.Parallel()
	o := gatetest.Options{Rules: testRules}
	former, leader := serve(t, "former", o), serve(t, "leader", o)
	leader.records.server = leader.address
	for _, user := range users {
		old = append(old, former.dial(user))
	}
	former.SetLeader(leader.address)
	former.Drain()
	return former, old, leader.dial("root")
}

func TestFormerLeaderForwards(t *testing.T) {
	skip.IfShort(t)
	_, old, direct := moved(t, "root")
	large := strings.Repeat("\x00", 300<<10) // ends as a frame does
	for _, sortKey := range []string{"1", "2", "3"} {
		require.Equal(t, code.OK, old[0].put("h", sortKey, large))
		require.Equal(t, large, direct.get("h", sortKey))
	}
	for name, arg := range map[string]frame.Message{
		frame.RPCGet: recordKey("h", "1"), frame.RPCTTL: recordKey("h", "\x00"), frame.RPCSortkeyCount: bytesOf("h"),
		frame.RPCMultiGet: &rrdb.MultiGetRequest{HashKey: bytesOf("h"), NoValue: true},
	} {
		var want, got payload
		require.Equal(t, code.OK, direct.call(name, arg, &want))
		require.Equal(t, code.OK, old[0].repeat(name, arg, &got))
		require.Equal(t, want, got, name)
	}
	require.Equal(t, []string{"h/1", "h/2", "h/3"}, old[0].scan(everything()))
	require.Equal(t, code.InvalidParameters, old[0].repeat(frame.RPCPut, &payload{thrift.STRUCT, 0, 1, 9}, nil))
}

func TestClientLearnsOfTheMove(t *testing.T) {
	skip.IfShort(t)
	former, old, _ := moved(t, "root", "root")
	var asked time.Time
	former.Await("the refusal", func() bool {
		asked = time.Now()
		return old[0].call(frame.RPCGet, recordKey("h", ""), nil) == code.ObjectNotFound
	})
	require.GreaterOrEqual(t, time.Since(former.Host.Tenures(gatetest.Table)[0].Until), settleTime)
	for range 20 {
		require.True(t, old[0].call(frame.RPCGet, recordKey("h", ""), nil) == code.OK || time.Since(asked) >= remindEvery)
	}
	old[1].scan(everything())
	require.Equal(t, code.ObjectNotFound, old[1].call(frame.RPCGet, recordKey("h", ""), nil), "each connection is told")
}

func TestWhoIsNotForwarded(t *testing.T) {
	former, old, _ := moved(t, "root", "root", "root", "eve")
	old[0].Reroutes, old[1].Proto, old[2].PartitionIndex = true, frame.ProtoTHFT1, 1
	for who, p := range map[string]*peer{
		"Arion's client": old[0], "Java's": old[1], "no such partition": old[2], "no right": old[3], "new connection": former.dial("root"),
	} {
		require.Equal(t, code.ObjectNotFound, p.put("h", "s", "v"), who)
	}
	require.Zero(t, former.Sent.Load())

	follower := serve(t, "follower", gatetest.Options{Follows: true})
	follower.SetLeader("leader")
	require.Equal(t, code.InvalidState, follower.dial("").put("h", "s", "v"))
	require.Zero(t, follower.Sent.Load())
}

func TestRightsHoldAcrossTheHop(t *testing.T) {
	_, old, direct := moved(t, "ada", "bob")
	ada, bob := old[0], old[1]
	require.Equal(t, code.OK, direct.put("secret", "", "v"))
	require.NotEqual(t, code.OK, bob.put("apple", "", "v"))
	require.NotEqual(t, code.OK, ada.put("secret", "", "w"))
	require.NotEqual(t, code.OK, ada.repeat(frame.RPCGet, recordKey("secret", ""), nil))
	require.NotEqual(t, code.OK, ada.repeat(frame.RPCMultiGet, &rrdb.MultiGetRequest{HashKey: bytesOf("secret")}, nil))
	require.Equal(t, code.OK, ada.put("apple", "", "red"))
	require.Equal(t, "red", bob.get("apple", ""))
	require.Equal(t, []string{"apple/"}, ada.scan(everything()))
}

func TestForwardedWriteCountsOnce(t *testing.T) {
	former, old, direct := moved(t, "root")
	for _, tc := range []struct {
		arrives bool
		err     error
		want    code.Code
		sum     string
	}{
		{true, rpc.ErrConnectionLost, code.OK, "1"},
		{true, &code.Error{Code: code.Timeout}, code.OK, "2"},
		{false, &code.Error{Code: code.Busy}, code.Busy, "2"},
		{false, rpc.ErrUnreachable, code.OK, "3"},
		{false, &code.Error{Code: code.InvalidState}, code.OK, "4"},
	} {
		former.Intercept.Store(new(func(send func() error) error {
			if former.Intercept.Store(nil); tc.arrives {
				assert.NoError(t, send())
			}
			return tc.err
		}))
		require.Equal(t, tc.want, old[0].repeat(frame.RPCIncr, &rrdb.IncrRequest{Key: recordKey("n", ""), Increment: 1}, nil), tc.err)
		require.Equal(t, tc.sum, direct.get("n", ""), tc.err)
	}
}

func TestForwardedAnswersCountForTheQuota(t *testing.T) {
	_, old, direct := moved(t, "bob")
	rules, err := acl.ParseRules(`{"roles": {"few": {"rights": "read", "quota": {"bytes": 100}}}, "users": {"bob": {"grants": [{"role": "few", "tables": "t"}]}}}`)
	require.NoError(t, err)
	direct.put("h", "", strings.Repeat("v", 100_000))
	direct.server.Rules.Store(rules)
	require.Len(t, old[0].get("h", ""), 100_000)
	require.Equal(t, code.Busy, old[0].repeat(frame.RPCGet, recordKey("h", ""), nil))
}

// Its client has given up by then, and may have written something newer at the leader.
func TestWriteThatWaitedTooLongInItsLaneIsNotSent(t *testing.T) {
	err := new(recordRequest).forward(gate.Request{}, nil, time.Unix(1, 0))
	require.True(t, gate.Elsewhere(err), "it is known not to have been done")
}
