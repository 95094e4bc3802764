package server

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
)

// Whatever happens, a drain leaves the mark of the node as it found it.
func TestDrain(t *testing.T) {
	const (
		active, moving, drained = "n:1 leaders=2 active", "n:1 leaders=1 moving", "n:1 leaders=0 drained"
		signal                  = "signal" // the hook is told to end while it waits for this answer
	)
	for name, tc := range map[string]struct {
		answers           []string
		commands, failure string
	}{
		"leaders move":        {[]string{active, "OK", moving, drained, "OK"}, "drain-status drain drain-status drain-status resume", ""},
		"an operator's drain": {[]string{moving}, "drain-status", ""},
		"unknown node":        {[]string{"error: no such node"}, "drain-status", "no such node"},
		"drain fails":         {[]string{active, "error: timed out", "OK"}, "drain-status drain resume", "timed out"},
		"interrupted":         {[]string{active, "OK", signal, "OK"}, "drain-status drain drain-status resume", "canceled"},
		"resume fails":        {[]string{active, "OK", drained, "error: no"}, "drain-status drain drain-status resume", "arion node resume"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cluster, cfg := fakekv.Start(t, fakekv.Options{}), config.Default()
			cfg.Meta.Servers, cfg.RPC.Listen = cluster.Metas(), "10.0.0.1:34801"
			cfg.Node.Dir = t.TempDir()
			var commands []string
			cluster.Script(fakekv.Match{RPC: frame.RPCCLICall}, len(tc.answers), fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
				var c admin.Command
				assert.NoError(t, frame.Decode(args, &c))
				assert.Contains(t, c.Arguments, "10.0.0.1:34801")
				assert.Equal(t, c.Cmd == "node.drain", slices.Contains(c.Arguments, "leaders"), "data stays")
				text := tc.answers[len(commands)]
				if commands = append(commands, strings.TrimPrefix(c.Cmd, "node.")); text == signal {
					cancel()
					text = moving
				}
				return &base.String{V: listing.Typed(c.Cmd, text)}
			}})
			if _, err := Drain(ctx, cfg); tc.failure == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.failure)
			}
			cluster.Close()
			require.Equal(t, tc.commands, strings.Join(commands, " "))
		})
	}
}

// If the server's certificate cannot be read, the hook must not try without it.
func TestDrainNeverFallsBackToPlainText(t *testing.T) {
	cluster, cfg := fakekv.Start(t, fakekv.Options{}), config.Default()
	cfg.Meta.Servers = cluster.Metas()
	cfg.TLS.Certs, cfg.TLS.Mode = filepath.Join(t.TempDir(), "lost"), config.TLSRequire

	_, err := Drain(t.Context(), cfg)
	require.ErrorContains(t, err, cfg.TLS.Certs)
	require.Zero(t, cluster.Count(""))
}
