package deploy

import (
	"archive/zip"
	"bytes"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

// Whoever imports the client downloads the whole module as a zip file.
func TestModuleIsSmall(t *testing.T) {
	var download bytes.Buffer
	archive := zip.NewWriter(&download)
	for _, name := range moduleFiles(t) {
		file, err := archive.Create("github.com/arionkv/arion@v1.0.0/" + name)
		require.NoError(t, err)
		_, err = io.WriteString(file, read(t, "../../"+name))
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	t.Logf("the module has %d bytes", download.Len())
	require.Less(t, download.Len(), 10_000_000, "put a go.mod into directories of large test data, which excludes them")
}

// moduleFiles lists the regular files that git tracks, except those of other modules.
func moduleFiles(t *testing.T) []string {
	cluster.DependOnCheckout()
	list := []string{"-C", "../..", "ls-files", "-z"}
	_, err := os.Stat("../../.git")
	if err != nil || exec.Command("git", list...).Run() != nil {
		// An unpacked archive has no repository, and git distrusts that of another user. An empty repository lists all
		// files that are not ignored.
		empty := t.TempDir()
		require.NoError(t, exec.Command("git", "init", "--bare", empty).Run())
		list = []string{"-C", "../..", "--git-dir", empty, "--work-tree=.", "ls-files", "-z", "-o", "--exclude-standard"}
	}
	out, err := exec.Command("git", list...).Output()
	require.NoError(t, err)
	files := strings.Split(string(out), "\x00")
	for _, file := range slices.Clone(files) {
		if module, ok := strings.CutSuffix(file, "/go.mod"); ok {
			files = slices.DeleteFunc(files, func(name string) bool { return strings.HasPrefix(name, module+"/") })
		}
	}
	files = slices.DeleteFunc(files, func(name string) bool {
		info, err := os.Lstat("../../" + name)
		return err != nil || !info.Mode().IsRegular()
	})
	require.Contains(t, files, "client/client.go")
	return files
}
