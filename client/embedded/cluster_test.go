//go:build unix

package embedded

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// becomeCluster restarts the servers as members of the cluster with this id.
func (s *source) becomeCluster(id int64) {
	identity := &arion.MetasResponse{ClusterID: id, Metas: s.cluster.Metas(), Servers: []string{s.cluster.Node(0).Addr()}}
	s.cluster.Script(fakekv.Match{RPC: frame.RPCArionMetas}, 0, fakekv.Action{Reply: identity})
	for i := range s.cluster.Metas() {
		s.cluster.Meta(i).DropConnections()
	}
	s.cluster.Node(0).DropConnections()
}

func (s *source) replaceCluster() {
	s.becomeCluster(222)
	s.LoseHistory()
	s.Put("h", "a", "other")
}

func TestRunningCopyStaysWithItsCluster(t *testing.T) {
	skip.IfShort(t)
	withSource(t, func(t *testing.T, s *source) {
		s.becomeCluster(111)
		errs := make(chan error, 1000)
		r := s.open(Options{OnError: func(err error) { errs <- err }})
		s.replaceCluster()
		time.Sleep(time.Minute)
		require.Equal(t, "a=1", contents(r))
		require.NotEmpty(t, errs)
		err := <-errs
		require.ErrorIs(t, err, client.ErrOtherCluster)
		require.ErrorContains(t, err, "remove the directory")

		require.NoError(t, os.RemoveAll(s.dir))
		time.Sleep(time.Minute)
		require.Equal(t, "a=other", contents(r))
	})
}

func TestOpenFailsAtAnotherCluster(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		require.NoError(t, s.open(Options{}).Close())
		require.NoFileExists(t, clusterPath(s.dir), "the servers report no id")
		s.becomeCluster(111)
		require.NoError(t, s.open(Options{}).Close())

		s.replaceCluster()
		_, err := s.try("temp", Options{})
		require.ErrorIs(t, err, client.ErrOtherCluster)
		require.ErrorContains(t, err, "remove the directory")
		pinned := Options{Client: []client.Option{client.WithDialer(s.net.Dial), client.WithClusterID(222)}}
		_, err = Open(t.Context(), s.cluster.Metas(), "temp", s.dir, pinned)
		require.ErrorIs(t, err, client.ErrOtherCluster)

		s.becomeCluster(111)
		require.Equal(t, "a=other", contents(s.open(Options{})), "its own cluster may lose the history")
	})
}

func TestOtherUsersCannotReadACopy(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	requireModes := func(t *testing.T, dir string, want os.FileMode) (files []string) {
		t.Helper()
		info, err := os.Stat(dir)
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm())
		files, err = filepath.Glob(filepath.Join(dir, "*"))
		require.NoError(t, err)
		require.Len(t, files, 4)
		for _, path := range files {
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.EqualValues(t, 0o640, info.Mode().Perm(), path)
		}
		return files
	}
	withSource(t, func(t *testing.T, s *source) {
		require.NoError(t, s.open(Options{}).Close())
		for _, path := range requireModes(t, s.dir, 0o700) {
			require.NoError(t, os.Chmod(path, 0o644))
		}
		require.NoError(t, os.Chmod(s.dir, 0o750))
		require.NoError(t, s.open(Options{}).Close())
		requireModes(t, s.dir, 0o750)
	})
}
