//go:build cgo && unix

package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/cmd/arion/dirformat"
	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
)

// checkSettings implements --check for settings that have been loaded: it reads the certificates and
// keys that they name, and looks at the directories. It writes no file and opens no port, so it can
// run beside the server.
func checkSettings(out io.Writer, cfg *config.Config, role string) error {
	n, err := node.New(cfg, node.Deps{Log: obs.Discard()})
	_, keyErr := store.Configured(cfg.Backup.Dir, cfg.Backup.KeyFile)
	err = errors.Join(err, keyErr, checkDir("node.dir", cfg.Node.Dir))
	if err == nil {
		err = errors.Join(dirformat.Check(cfg.Node.Dir), identity.Check(cfg.Node.Dir, role, cfg.Node.Cluster), checkPorts(cfg))
	}
	hasStorage := role == identity.RoleReplica
	if err == nil && hasStorage {
		err = errors.Join(checkDisks(cfg), server.CheckMemory(cfg.Replica))
	}
	if err != nil {
		return usageError{err}
	}
	if warning := memoryWarning(cfg, hasStorage); warning != "" {
		_, _ = fmt.Fprintln(out, "warning:", warning)
	}
	for _, p := range cfg.Warnings() {
		_, _ = fmt.Fprintln(out, "warning:", p.Key, p.Text)
	}
	for _, err := range []error{certificateWarning(cfg, n.Trust.Certs), backupDirWarning(cfg.Backup.Dir)} {
		if err != nil {
			_, _ = fmt.Fprintln(out, "warning:", err)
		}
	}
	_, _ = fmt.Fprintf(out, "the settings are valid for a %s server at %s\n", role, cfg.RPCAddress())
	return nil
}

// certificateWarning returns what is amiss with a certificate that the server would start with, or nil.
func certificateWarning(cfg *config.Config, certs *cert.Store) error {
	if certs == nil {
		return nil
	}
	if host, _, _ := net.SplitHostPort(cfg.RPCAddress()); certs.ForOtherAddresses(host) {
		return errors.Join(fmt.Errorf("tls.certs contains the certificate of %q, which was not issued for the address "+
			"%s; check that it belongs to this server",
			certs.Self().Name, host), certs.Trouble())
	}
	return certs.Trouble()
}

// backupDirWarning returns why backups could not be written to dir, or nil. A server starts without
// that directory, and may only restore from it.
func backupDirWarning(dir string) error {
	if dir == "" {
		return nil
	}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("backup.dir: %s does not exist; it must be a directory that all servers share, such as an NFS mount", dir)
	}
	return checkDir("backup.dir", dir)
}

// checkDisks fails if a replica server would refuse replica.log_dir or replica.data_dirs.
func checkDisks(cfg *config.Config) error {
	added, err := disks.Check(cfg.Node.Dir, cfg.Replica.LogDir, cfg.Replica.DataDirs.List())
	for _, dir := range added {
		err = errors.Join(err, checkDir("replica.data_dirs", dir))
	}
	return err
}

// checkPorts fails if the server would listen twice on one address.
func checkPorts(cfg *config.Config) error {
	keys := map[string]string{}
	for _, l := range [][2]string{{"rpc.listen", cfg.RPC.Listen}, {"raft.listen", cfg.RaftListen()}, {"gossip.listen", cfg.GossipListen()}} {
		key, address := l[0], l[1]
		if other, taken := keys[address]; taken {
			return fmt.Errorf("%s and %s are both set to %s", other, key, address)
		}
		keys[address] = key
	}
	return nil
}

// checkDir fails unless this user may write to dir, or create it.
func checkDir(key, dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir:
		return checkDir(key, filepath.Dir(dir))
	case err != nil:
		return fmt.Errorf("%s: %w", key, err)
	case !info.IsDir():
		return fmt.Errorf("%s: %s is not a directory", key, dir)
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("%s: the current user cannot write to %s: %w", key, dir, durable.ExplainReadOnly(err))
	}
	return nil
}

// neverUsed reports whether no server has run in a data directory yet.
func neverUsed(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, dirlock.FileName))
	return errors.Is(err, fs.ErrNotExist)
}
