package command

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

func unpack(t *testing.T, archive string) map[string]string {
	zipped, err := gzip.NewReader(strings.NewReader(archive))
	require.NoError(t, err)
	files := map[string]string{}
	for in := tar.NewReader(zipped); ; {
		header, err := in.Next()
		if err == io.EOF {
			return files
		}
		require.NoError(t, err)
		body, err := io.ReadAll(in)
		require.NoError(t, err)
		files[strings.TrimPrefix(header.Name, "arion-debug/")] = string(body)
	}
}

func TestBundle(t *testing.T) {
	scenario(t, "has what can be had, and reasons for the rest", func(t *testing.T, s *testShell) {
		s.kv.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/metrics" {
				w.WriteHeader(http.StatusForbidden)
			}
			fmt.Fprint(w, "up 1")
		})
		s.kv.Node(0).Stop()
		result := s.object("debug bundle b.tgz")
		files := unpack(t, s.read("b.tgz"))
		require.EqualValues(t, len(files), result["files"])
		require.Contains(t, files["cluster/table_list.txt"], "temp")
		require.Equal(t, "up 1", files["servers/127.0.0.1_50003/metrics.txt"])
		require.Contains(t, files["servers/127.0.0.1_50003/heap.pb.gz"], "403")
		require.Contains(t, files["servers/127.0.0.1_50001/metrics.txt"], node0)
		for name, text := range files {
			require.NotContains(t, text, "USAGE", name)
		}
	})
	scenario(t, "spares a file", func(t *testing.T, s *testShell) {
		s.write("b.tgz", "precious")
		s.ends(ExitFailed, "debug bundle b.tgz")
		require.Equal(t, "precious", s.read("b.tgz"))
	})
	scenario(t, "an interrupted one is none", func(t *testing.T, s *testShell) {
		s.ctrlCAfter(time.Millisecond)
		s.ends(ExitInterrupted, "debug bundle b.tgz")
		require.NoFileExists(t, "b.tgz")
	})
}

// A bundle is sent to strangers, and is often taken in the middle of other work.
func TestBundleIsSafeToTakeAndToSend(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("private", 3, "private")
		s.says("replica.slow-log", `[{"hash_key":"private"}]`)
		s.says("replica.hot-keys", `[{"hash_key":"private"}]`)
		s.Yes = true

		path := s.object("debug bundle")["file"].(string)
		require.Regexp(t, `^arion-debug-\d{8}-\d{6}\.tar\.gz$`, path)
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Zero(t, info.Mode().Perm()&0o077, "only its owner reads it")

		files := unpack(t, s.read(path))
		require.Regexp(t, "^table_id +table", files["cluster/table_list.txt"], "-o json is not for its contents")
		require.Contains(t, files, "servers/127.0.0.1_50000/goroutines.txt", "meta servers are included")
		for name, text := range files {
			require.NotContains(t, text, "private", name)
		}
		require.Equal(t, []string{""}, s.asked("setting"), "settings are only read")
	})
}
