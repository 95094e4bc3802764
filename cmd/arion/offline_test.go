package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/offline"
	"github.com/arionkv/arion/internal/identity"
)

func TestFlagsOfADump(t *testing.T) {
	isolate(t)
	require.NoError(t, os.Mkdir("node", 0o700))
	require.NoError(t, os.WriteFile(filepath.Join("node", identity.FileName), []byte("{}"), 0o600))
	require.False(t, locked("node")) // leaves the lock file, as a server does
	for flags, want := range map[string]string{"": `"a\x1b"`, "--hex": "hex:611b", "--escape-all": `"\x61\x1b"`} {
		var got string
		cmd, _ := newDump("records", "", "", func(_ *offline.Node, o offline.Options) error {
			require.True(t, locked("node"), "no server can start during a dump")
			got = o.Quote([]byte("a\x1b"))
			return io.ErrClosedPipe
		})
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Fields("node " + flags))
		require.ErrorIs(t, cmd.Execute(), io.ErrClosedPipe)
		require.Equal(t, want, strings.ToLower(got))
		require.False(t, locked("node"))
	}
}
