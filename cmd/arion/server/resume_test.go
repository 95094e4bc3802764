package server

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
	"github.com/arionkv/arion/test/skip"
)

// drainedNode is the catalog's state of one node.
type drainedNode struct {
	mu             sync.Mutex
	state          string
	afterDrain     string // the state in which the hook finds the node after its own drain
	failingResumes int
}

func (n *drainedNode) answer(t *testing.T, args []byte) frame.Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	var c admin.Command
	assert.NoError(t, frame.Decode(args, &c))
	switch c.Cmd {
	case "node.drain":
		n.state = n.afterDrain
	case "node.resume":
		n.failingResumes--
		if n.failingResumes >= 0 {
			return &base.String{V: "error: stopping"}
		}
		n.state = "active"
	}
	const status = "n:1  STATE  leaders=0  replicas=1  copies=0  stuck=0  STATE"
	return &base.String{V: listing.Typed(c.Cmd, strings.ReplaceAll(status, "STATE", n.state))}
}

func (n *drainedNode) swap(state string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	former := n.state
	n.state = state
	return former
}

func TestStartEndsOnlyTheDrainOfTheStopHook(t *testing.T) {
	skip.IfShort(t)
	for name, c := range map[string]struct {
		beforeHook, duringHook, beforeStart, want string
		failingResumes                            int
	}{
		"the hook could not resume":    {"active", "relieved", "relieved", "active", 1},
		"the start has to retry":       {"active", "relieved", "relieved", "active", 2},
		"an operator drained before":   {"relieved", "relieved", "relieved", "relieved", 0},
		"an operator drained after":    {"active", "relieved", "relieved", "relieved", 0},
		"a full drain after a failure": {"active", "relieved", "draining", "draining", 1},
		"a full drain during the hook": {"active", "draining", "", "draining", 0},
	} {
		t.Run(name, func(t *testing.T) {
			node := &drainedNode{state: c.beforeHook, afterDrain: c.duringHook, failingResumes: c.failingResumes}
			cluster, cfg := fakekv.Start(t, fakekv.Options{}), config.Default()
			cfg.Meta.Servers, cfg.Node.Dir = cluster.Metas(), t.TempDir()
			cluster.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{
				Answer: func(_ *fakekv.Node, args []byte) frame.Message { return node.answer(t, args) },
			})
			_, err := Drain(t.Context(), cfg)
			require.Equal(t, c.failingResumes > 0, err != nil, "%v", err)

			if c.beforeStart != "" {
				node.swap(c.beforeStart)
			}
			ResumeAfterHook(t.Context(), cfg, obs.Discard())
			require.Equal(t, c.want, node.swap(""))
			require.NoFileExists(t, hookPath(cfg))
		})
	}
}

func TestHookRetriesItsFirstConnection(t *testing.T) {
	attempts := 0
	open := func() (*client.Client, error) {
		attempts++
		if attempts < 3 {
			return nil, client.ErrUnavailable
		}
		return new(client.Client), nil
	}
	_, err := openWithin(t.Context(), time.Hour, open)
	require.NoError(t, err)

	attempts = 0
	_, err = openWithin(t.Context(), 0, open)
	require.ErrorIs(t, err, client.ErrUnavailable)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = openWithin(ctx, time.Hour, func() (*client.Client, error) { return nil, net.ErrClosed })
	require.ErrorIs(t, err, net.ErrClosed)
	require.NoError(t, ctx.Err(), "other errors are not retried")
}
