package embedded

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/client/embedded/ikvclient"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// library gives a directory with the program and the C library, as a wheel has them.
func library(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, os.Symlink(cluster.Binary(t), filepath.Join(dir, "arion")))
	source := filepath.Join(cluster.Root(), "clients", "c")
	run(t, nil, "cc", "-std=gnu11", "-O2", "-Wall", "-Wextra", "-Werror", "-fPIC", "-shared", "-pthread", "-o", filepath.Join(dir, "libarion_embedded.so"), filepath.Join(source, "arion_embedded.c"))
	run(t, nil, "cc", "-std=gnu11", "-O2", "-Wall", "-Wextra", "-Werror", "-pthread", "-I", source, "-o", filepath.Join(dir, "test"), filepath.Join(source, "arion_embedded_test.c"), filepath.Join(source, "arion_embedded.c"))
	return dir
}

func run(t *testing.T, env []string, name string, args ...string) string {
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func documents(t *testing.T, c *cluster.Cluster) *client.Table {
	users := table(t, c, "users")
	require.NoError(t, admin.New(users.Client()).SetEnvs(t.Context(), "users", map[string]string{setting.PrimaryKey: "firstname"}))
	return users
}

// TestInstall: the package description names the place of this installation, not of the last.
func TestInstall(t *testing.T) {
	for range 2 {
		prefix := t.TempDir()
		run(t, nil, "make", "-s", "-C", filepath.Join(cluster.Root(), "clients", "c"), "install", "PREFIX="+prefix)
		description, err := os.ReadFile(filepath.Join(prefix, "lib", "pkgconfig", "arion_embedded.pc"))
		require.NoError(t, err)
		require.Contains(t, string(description), "prefix="+prefix+"\n")
	}
}

// TestLanguages runs the quick start of docs/reference/ikv.md and the tests of the packages, with
// Python, C and Go readers over one copy.
func TestLanguages(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{})
	users := documents(t, c)
	lib, mount := library(t), t.TempDir()
	env := []string{"ARION_META=" + strings.Join(c.Metas(), ","), "ARION_LIB=" + lib, "PYTHONPATH=" + filepath.Join(cluster.Root(), "clients", "python-ikv"), "PYTHONDONTWRITEBYTECODE=1", "MOUNT=" + mount}

	doc, err := os.ReadFile(filepath.Join(cluster.Root(), "docs", "reference", "ikv.md"))
	require.NoError(t, err)
	_, sample, _ := strings.Cut(string(doc), "```python\n")
	sample, _, ok := strings.Cut(sample, "```")
	require.True(t, ok)
	run(t, env, "/usr/bin/python3", "-c", strings.ReplaceAll(sample, "/tmp/users", mount))

	run(t, env, "/usr/bin/python3", filepath.Join(cluster.Root(), "clients", "python-ikv", "test_ikvpy.py"))

	// Go readers and the C library, over the copy that Python left.
	o, err := ikvclient.NewClientOptionsBuilder().WithMetaServers(c.Metas()...).WithStoreName("users").WithAccountId("me").WithAccountPasskey("x").WithMountDirectory(mount).Build()
	require.NoError(t, err)
	w, err := ikvclient.IKVClientFactory{}.CreateNewWriter(&o)
	require.NoError(t, err)
	require.NoError(t, w.Startup())
	carol, err := ikvclient.NewIKVDocumentBuilder().PutStringField("firstname", "Carol").PutStringField("city", "Rome").Build()
	require.NoError(t, err)
	require.NoError(t, w.UpsertFields(&carol))
	r, err := ikvclient.IKVClientFactory{}.CreateNewReader(&o)
	require.NoError(t, err)
	require.NoError(t, r.Startup())
	found, city, err := r.GetStringValue("Carol", "city")
	require.NoError(t, err)
	require.True(t, found)
	require.Equal(t, "Rome", city)
	values, err := r.MultiGetBytesValues([]any{"Carol", []byte("nobody")}, []string{"city", "firstname"})
	require.NoError(t, err)
	require.Equal(t, [][]byte{[]byte("Rome"), []byte("Carol"), nil, nil}, values)
	stored, err := users.Get(t.Context(), []byte("Carol"), []byte("city"))
	require.NoError(t, err)
	require.Equal(t, "Rome", string(stored))

	require.Equal(t, "city 4 Rome\nnone absent\nchild city 4 Rome\n", run(t, nil, filepath.Join(lib, "test"), filepath.Join(mount, "users"), "Carol", "city", "none"))

	empty := t.TempDir()
	_, err = embedded.Open(t.Context(), c.Metas(), "nothing", empty, embedded.Options{})
	require.Error(t, err)
	out, err := exec.CommandContext(t.Context(), filepath.Join(lib, "test"), empty, "Carol", "city").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "still being created")

	require.NoError(t, w.DropFieldsByNamePrefix([]string{"c"}))
	require.NoError(t, w.UpsertFields(&carol))
	require.NoError(t, w.DropFieldsByName([]string{"city", "firstname"}))
	c.Eventually("a field that is gone from the copy", func() error {
		found, _, err := r.GetStringValue("Carol", "city")
		if found {
			return os.ErrExist
		}
		return err
	})
	found, _, err = r.GetStringValue("Carol", "firstname")
	require.NoError(t, err)
	require.True(t, found, "the primary key stays")
	require.NoError(t, w.DropAllFields())
	_, err = users.Get(t.Context(), []byte("Carol"), []byte("firstname"))
	require.ErrorIs(t, err, client.ErrNotFound)
	require.NoError(t, r.Shutdown())
	require.NoError(t, w.Shutdown())
}
