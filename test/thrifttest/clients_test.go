package thrifttest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/onebox"
)

func dial(t testing.TB, address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// source reads a file of the checkout, which also tells Go's test cache of it.
func source(t *testing.T, path string) string {
	text, err := os.ReadFile(filepath.Join(cluster.Root(), path))
	require.NoError(t, err)
	return string(text)
}

// python runs a program beside a newly generated client, and returns what it prints.
func python(t *testing.T, generator, program string, args ...string) string {
	dir := t.TempDir()
	run := func(name string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "s.thrift"), []byte(source(t, "idl/thrift/store.thrift")), 0o600))
	run("thrift", "-strict", "--gen", generator, "-out", ".", "s.thrift")
	return run("/usr/bin/python3", append([]string{"-c", program}, args...)...)
}

func TestGeneratedClients(t *testing.T) {
	box := onebox.Start(t, onebox.Options{Binary: cluster.Binary(t), Tables: []string{"temp"}})
	host, port, err := net.SplitHostPort(box.Addr())
	require.NoError(t, err)
	for _, d := range Dialects {
		t.Run(fmt.Sprintf("Go %+v", d), func(t *testing.T) {
			c := Open(t, dial(t, box.Addr()), d)
			require.NoError(t, c.Login(t.Context(), &store.Credentials{Token: new("any")}))
			scanner, err := c.GetScanner(t.Context(), "temp", []byte("a"))
			require.NoError(t, err)
			for method, err := range TryAll(t.Context(), c, "temp", scanner) {
				require.NoError(t, err, method)
			}
			_, err = Open(t, dial(t, box.Metas()[0]), d).Get(t.Context(), "temp", nil, nil)
			require.ErrorContains(t, err, "connect to the RPC port of a replica server")
		})
	}
	t.Run("Twisted", func(t *testing.T) {
		printed := python(t, "py:twisted", source(t, "test/thrifttest/test_python.py"), "twisted", port, "temp")
		require.Equal(t, "passed\n", printed)
	})
	guide := source(t, "docs/guides/thrift.md")
	t.Run("example", func(t *testing.T) {
		printed := python(t, "py:twisted", source(t, "examples/twisted/shop.py"), host, port)
		require.Contains(t, guide, "```text\n"+printed+"```")
	})
	t.Run("guide", func(t *testing.T) {
		_, program, _ := strings.Cut(guide, "```python\n")
		program, _, _ = strings.Cut(program, "```")
		printed := python(t, "py", strings.ReplaceAll(program, "34801", port))
		require.True(t, strings.HasSuffix(program, "# "+printed), printed)
	})
}
