package admin

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
)

// The leader takes a command, and its answer is lost.
func TestCommandWithoutAnAnswer(t *testing.T) {
	send := func(t *testing.T, fake *fakekv.Cluster, c *Admin) (string, error) {
		fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(0)}, 0, fakekv.Action{Silence: true})
		return c.MetaCommand(t.Context(), "node.forget", "n:1")
	}
	onFake(t, "leaves time for the next server", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "forgotten")
		text, err := send(t, fake, c)
		require.NoError(t, err)
		require.Equal(t, "forgotten", text)
	})
	onFake(t, "stays in doubt if the others are dead", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Meta(1).Stop()
		fake.Meta(2).Stop()
		_, err := send(t, fake, c)
		require.True(t, IsUnknownOutcome(err), "%v", err)
	})
	onFake(t, "stays in doubt if the repetition is refused", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "error: there is no such node")
		_, err := send(t, fake, c)
		require.ErrorContains(t, err, "no such node")
		require.ErrorContains(t, err, ops.OutcomeUnknown)
	})
}

func TestDenialOutranksAFailedConnection(t *testing.T) {
	denied := &Error{Kind: client.ErrDenied}
	refused := &Error{Kind: client.ErrUnavailable}
	unanswered := &Error{Kind: client.ErrTimeout, Unknown: true}
	for _, attempts := range [][]error{
		{denied, refused, refused}, {refused, denied, refused}, {refused, refused, denied},
		{denied, unanswered, refused}, {unanswered, denied, refused}, {unanswered, refused, denied},
	} {
		var err error
		for _, attempt := range attempts {
			err = mostTelling(err, attempt)
		}
		require.ErrorIs(t, err, client.ErrDenied)
		require.Equal(t, slices.Contains(attempts, error(unanswered)), IsUnknownOutcome(err))
	}
}

func TestJobs(t *testing.T) {
	compaction := func(fake *fakekv.Cluster, times int, answer code.Code) {
		fake.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, times,
			fakekv.Action{Reply: &wire.QueryAppManualCompactResponse{Err: base.ErrorCodeOf(answer), Progress: new(int32(40))}})
	}
	onFake(t, "a table that is dropped meanwhile is passed over", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.CreateTable("other", 2)
		answerText(fake, "[]")
		compaction(fake, 0, code.OK)
		compaction(fake, 1, code.AppNotExist)
		jobs, err := c.Jobs(t.Context())
		require.NoError(t, err)
		require.Equal(t, []ops.Job{ops.Compaction("other", 40)}, jobs)
	})
	for _, command := range []string{"shard.list", "backup.plans", "backup.restores", "bulk_load.list", "node.drain-status"} {
		onFake(t, "no list without "+command, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			compaction(fake, 0, code.InvalidState)
			fake.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
				if bytes.Contains(args, []byte(command)) {
					return &base.String{V: "error: no leader"}
				}
				return &base.String{V: "[]"}
			}})
			_, err := c.Jobs(t.Context())
			require.EqualError(t, err, "no leader")
		})
	}
}

func TestSplitIsSentOnce(t *testing.T) {
	onFake(t, "its answer is lost", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "split again")
		fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(0)}, 0, fakekv.Action{Silence: true})
		_, err := c.MetaCommand(t.Context(), "shard.split", "temp.0")
		require.True(t, IsUnknownOutcome(err), "%v", err)
	})
	onFake(t, "a server that was never reached does not count", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "split")
		fake.Script(fakekv.Match{RPC: frame.RPCClusterInfo}, 0, fakekv.Action{Reply: &wire.ConfigurationClusterInfoResponse{
			Err: base.ErrorCodeOf(code.OK), Keys: []string{"primary_meta_server"}, Values: []string{"127.0.0.9:1"},
		}})
		_, err := c.MetaCommand(t.Context(), "shard.split", "temp.0")
		require.NoError(t, err)
	})
}

func TestJobsAreStartedOnce(t *testing.T) {
	for _, command := range []string{"shard.split", "bulk_load.start", "backup.create"} {
		onFake(t, command+" whose answer is lost", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerText(fake, "started again")
			fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(0)}, 0, fakekv.Action{Silence: true})
			_, err := c.MetaCommand(t.Context(), command)
			require.True(t, IsUnknownOutcome(err), "%v", err)
		})
		onFake(t, command+" whose answer is late", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerText(fake, "started again")
			fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(0)}, 0, fakekv.Action{Delay: c.timeout() / 2, Reply: &base.String{V: "started"}})
			text, err := c.MetaCommand(t.Context(), command)
			require.NoError(t, err)
			require.Equal(t, "started", text)
		})
	}
}

func TestMetaServersThatACommandReaches(t *testing.T) {
	onFake(t, "the known ones, for a user who may not see the others", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCClusterInfo}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		answerText(fake, "ada")
		text, err := c.MetaCommand(t.Context(), "whoami")
		require.NoError(t, err)
		require.Equal(t, "ada", text)
	})
	onFake(t, "all three within one timeout", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		asked, begin := fake.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Silence: true}), time.Now()
		_, err := c.MetaCommand(t.Context(), "node.list")
		require.ErrorIs(t, err, client.ErrTimeout)
		require.Equal(t, 3, asked.Hits())
		require.Equal(t, c.timeout(), time.Since(begin))
	})
}

// A command that the user has interrupted, or sent to the wrong kind of server, goes no further.
func TestWhenNoOtherMetaServerIsTried(t *testing.T) {
	onFake(t, "after an interrupt", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		asked := fake.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Silence: true})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := c.MetaCommand(ctx, "node.forget", "n:1")
		require.True(t, IsUnknownOutcome(err), "%v", err)
		require.Equal(t, 1, asked.Hits())
	})
	onFake(t, "if the addresses are not those of meta servers", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCClusterInfo}, 0, fakekv.Action{Error: "ERR_HANDLER_NOT_FOUND"})
		_, err := c.MetaCommand(t.Context(), "node.forget", "n:1")
		require.ErrorIs(t, err, client.ErrNotSupported)
		require.Zero(t, fake.Count(frame.RPCCLICall))
	})
}

// Each of three meta servers may answer, refuse, be busy or lose its answer. The first answer or
// refusal ends the command, and a failure is in doubt exactly if an answer was lost before.
func TestMetaCommandUnderEveryCombinationOfFaults(t *testing.T) {
	const kinds = "arbl"
	actions := map[byte]fakekv.Action{
		'a': {Reply: &base.String{V: "done"}},
		'r': {Reply: &base.String{V: "error: no"}},
		'b': {Error: "ERR_BUSY"},
		'l': {Silence: true},
	}
	onFake(t, "of a repeatable command", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		for n := range 4 * 4 * 4 {
			servers := string([]byte{kinds[n%4], kinds[n/4%4], kinds[n/16]})
			for i := range 3 {
				fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(i)}, 0, actions[servers[i]])
			}
			tried := servers
			if i := strings.IndexAny(servers, "ar"); i >= 0 {
				tried = servers[:i+1]
			}

			_, err := c.MetaCommand(t.Context(), "node.forget", "n:1")
			require.Equal(t, strings.HasSuffix(tried, "a"), err == nil, "%s: %v", servers, err)
			if err != nil {
				inDoubt := IsUnknownOutcome(err) || strings.HasSuffix(err.Error(), ops.OutcomeUnknown)
				require.Equal(t, strings.Contains(tried, "l"), inDoubt, "%s: %v", servers, err)
			}
		}
	})
}
