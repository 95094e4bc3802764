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
	"go.yaml.in/yaml/v3"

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
	requireDockerFindsImage(t, dir, blob(manifest.Layers[0].Digest))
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

// requireDockerFindsImage checks what each of Docker's two image stores reads in an unpacked archive.
func requireDockerFindsImage(t *testing.T, dir, layer string) {
	const fullName = "docker.io/library/arion:latest"
	var index struct {
		Manifests []struct{ Annotations map[string]string }
	}
	readJSON(t, filepath.Join(dir, "index.json"), &index)
	require.Equal(t, fullName, index.Manifests[0].Annotations["io.containerd.image.name"])

	var classic []struct {
		Config           string
		RepoTags, Layers []string
	}
	readJSON(t, filepath.Join(dir, "manifest.json"), &classic)
	require.Len(t, classic, 1)
	require.Equal(t, []string{fullName}, classic[0].RepoTags)
	require.Equal(t, []string{strings.TrimPrefix(layer, dir+"/")}, classic[0].Layers)
	require.FileExists(t, filepath.Join(dir, classic[0].Config))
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

// Compose runs its builds at once, and several builds of one tag fail.
func TestComposeBuildsTheImageOnce(t *testing.T) {
	var compose struct {
		Services map[string]struct{ Build any }
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "../../deploy/docker/compose.yml")), &compose))
	var builders []string
	for name, service := range compose.Services {
		if service.Build != nil {
			builders = append(builders, name)
		}
	}
	require.Len(t, builders, 1)
}

func TestComposeAllowsItsServersToStartWithoutLogins(t *testing.T) {
	var compose struct {
		Services map[string]struct{ Environment map[string]string }
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "../../deploy/docker/compose.yml")), &compose))
	require.NotEmpty(t, compose.Services)
	for name, service := range compose.Services {
		require.Equal(t, "accept", service.Environment["ARION_TLS_MODE"], name)
	}
}

// An engine that may not raise its own limits, such as a rootless one, starts no container that asks for more.
func TestComposeRaisesNoLimits(t *testing.T) {
	require.NotContains(t, read(t, "../../deploy/docker/compose.yml"), "ulimits")
}
