package dirformat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft"
)

// writeUnconverted makes the smallest raft directory of an earlier release, that of an unfinished first start.
func writeUnconverted(t *testing.T, dir string) string {
	require.NoError(t, os.MkdirAll(dir, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "settings.json"), []byte(`{"format":1}`), 0o600))
	return dir
}

func serverIn(t *testing.T, role string) Server {
	cfg := config.Default()
	cfg.Node.Dir = t.TempDir()
	_, err := identity.Open(cfg.Node.Dir, role, cfg.Node.Cluster)
	require.NoError(t, err)
	return Server{cfg, role}
}

func TestOnlyTheRaftDirectoryInUseIsConverted(t *testing.T) {
	for name, arrange := range map[string]func(t *testing.T) (s Server, used, unused string){
		"recovered meta server": func(t *testing.T) (Server, string, string) {
			s := serverIn(t, identity.RoleMeta)
			dir := s.Config.Node.Dir
			require.NoError(t, os.WriteFile(dir+"/meta.json", []byte(`{"format":1,"replica_id":4,"raft":"raft-4"}`), 0o600))
			return s, dir + "/raft-4", dir + "/raft"
		},
		"log that was moved and is not linked yet": func(t *testing.T) (Server, string, string) {
			s := serverIn(t, identity.RoleReplica)
			s.Config.Replica.LogDir = t.TempDir()
			return s, s.Config.Replica.LogDir + "/raft", t.TempDir()
		},
		"linked log": func(t *testing.T) (Server, string, string) {
			s, elsewhere := serverIn(t, identity.RoleReplica), t.TempDir()
			require.NoError(t, os.Symlink(elsewhere, s.Config.Node.Dir+"/raft"))
			return s, elsewhere, t.TempDir()
		},
		"meta server that shares the settings of a replica server": func(t *testing.T) (Server, string, string) {
			s := serverIn(t, identity.RoleMeta)
			s.Config.Replica.LogDir = t.TempDir()
			return s, s.Config.Node.Dir + "/raft", s.Config.Replica.LogDir + "/raft"
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, used, unused := arrange(t)
			writeUnconverted(t, unused)
			require.NoError(t, CheckConverted(s.Config, s.Role))
			writeUnconverted(t, used)
			require.ErrorIs(t, CheckConverted(s.Config, s.Role), raft.ErrNotConverted)

			log, lines := test.NewNullLogger()
			for range 2 {
				require.NoError(t, Convert(log, s))
				require.Len(t, lines.AllEntries(), 1)
			}
			require.NoError(t, CheckConverted(s.Config, s.Role))
			require.False(t, raft.NeedsConversion(used))
			require.True(t, raft.NeedsConversion(unused))
		})
	}
}

func TestDirectoryOfAnotherServerIsNotConverted(t *testing.T) {
	s := serverIn(t, identity.RoleMeta)
	dir := writeUnconverted(t, s.Config.Node.Dir+"/raft")
	log, _ := test.NewNullLogger()
	require.ErrorContains(t, Convert(log, Server{s.Config, identity.RoleReplica}), "belongs to a meta server")
	require.True(t, raft.NeedsConversion(dir))
}
