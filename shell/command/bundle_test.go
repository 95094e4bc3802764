package command

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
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
