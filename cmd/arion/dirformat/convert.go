package dirformat

import (
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/meta"
)

// raftDir returns the raft directory that the server will use. It returns "" if the directory cannot be
// determined, in which case the server reports the reason at start-up. Old directories left behind by `meta
// recover` are never opened again.
func raftDir(cfg *config.Config, role string) string {
	dir, err := meta.RaftDir(cfg.Node.Dir)
	if err != nil {
		return ""
	}
	// If the log has just been moved to replica.log_dir, the link to it does not exist yet.
	if entries, _ := os.ReadDir(dir); len(entries) == 0 && role == identity.RoleReplica && cfg.Replica.LogDir != "" {
		return filepath.Join(cfg.Replica.LogDir, identity.RaftDir)
	}
	return dir
}

// CheckConverted returns an error that wraps raft.ErrNotConverted if the server's raft directory must be
// converted before the server can start. It does not modify anything.
func CheckConverted(cfg *config.Config, role string) error {
	if dir := raftDir(cfg, role); dir != "" {
		return raft.CheckConverted(dir)
	}
	return nil
}

// Server identifies a server to convert by its settings and role.
type Server struct {
	Config *config.Config
	Role   string
}

// Convert converts the raft directories of the given servers to the current format, where needed. If any
// directory is damaged or belongs to a different server, none is changed. The caller must have locked the
// data directories.
func Convert(log logrus.FieldLogger, servers ...Server) error {
	var dirs []string
	for _, s := range servers {
		if dir := raftDir(s.Config, s.Role); dir != "" && raft.NeedsConversion(dir) {
			if err := identity.Check(s.Config.Node.Dir, s.Role, s.Config.Node.Cluster); err != nil {
				return err
			}
			dirs = append(dirs, dir)
		}
	}
	began := time.Now()
	if err := raft.Convert(dirs...); err != nil || len(dirs) == 0 {
		return err
	}
	log.WithFields(logrus.Fields{"dirs": dirs, "took": time.Since(began).Round(time.Millisecond)}).
		Warn("converted the raft log to the format of this release; earlier releases can no longer open it")
	return nil
}
