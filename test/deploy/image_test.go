package deploy

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

// TestImage unpacks the container image and runs the program with nothing else around it.
func TestImage(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root may change the root directory")
	}
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	program := cluster.Binary(t)
	linked, err := exec.Command("ldd", program).Output()
	require.NoError(t, err)
	dir := t.TempDir()
	image := filepath.Join(dir, "image.tar")
	args := []string{"run", "-C", filepath.Join(root, "deploy/image"), "-trimpath", ".", "--out", image, "/usr/bin/arion=" + program}
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(linked), -1) {
		args = append(args, library+"="+library)
	}
	build := exec.Command("go", args...)
	build.Env = append(os.Environ(), "GOWORK=off")
	out, err := build.CombinedOutput()
	require.NoError(t, err, string(out))

	unpack(t, image, dir)
	var index struct{ Manifests []struct{ Digest string } }
	var manifest struct{ Layers []struct{ Digest string } }
	readJSON(t, filepath.Join(dir, "index.json"), &index)
	blob := func(digest string) string { return filepath.Join(dir, "blobs", strings.Replace(digest, ":", "/", 1)) }
	readJSON(t, blob(index.Manifests[0].Digest), &manifest)
	inside := filepath.Join(dir, "root")
	require.NoError(t, os.Mkdir(inside, 0o755))
	out, err = exec.Command("tar", "-xzf", blob(manifest.Layers[0].Digest), "-C", inside).CombinedOutput()
	require.NoError(t, err, string(out))

	cmd := exec.Command("/usr/bin/arion", "version")
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: inside}
	cmd.Dir = "/"
	out, err = cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), "arion")
}

func unpack(t *testing.T, archive, dir string) {
	f, err := os.Open(archive)
	require.NoError(t, err)
	defer f.Close()
	for r := tar.NewReader(f); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		path := filepath.Join(dir, h.Name)
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, os.MkdirAll(path, 0o755))
			continue
		}
		content, err := io.ReadAll(r)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, content, 0o644))
	}
}

func readJSON(t *testing.T, path string, v any) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, v))
}
