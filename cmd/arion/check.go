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

// checkSettings implements --check. It reads the certificates and keys that cfg refers to, and checks the
// directories. It writes no files and opens no ports, so it is safe to run while the server is running.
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
	warnings := []error{certificateWarning(cfg, n.Trust.Certs), backupDirWarning(cfg.Backup.Dir)}
	for _, err := range warnings {
		if err != nil {
			_, _ = fmt.Fprintln(out, "warning:", err)
		}
	}
	_, _ = fmt.Fprintf(out, "the settings are valid for a %s server at %s\n", role, cfg.RPCAddress())
	return nil
}

// certificateWarning returns the problems with the server's certificate that do not prevent start-up, or nil.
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

// backupDirWarning returns an error if backups cannot be written to dir. This is only a warning, because a
// server can start without the directory, and may use it only for restores.
func backupDirWarning(dir string) error {
	if dir == "" {
		return nil
	}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("backup.dir: %s does not exist; it must be a directory that all servers share, such as an NFS mount", dir)
	}
	return checkDir("backup.dir", dir)
}

// checkDisks returns an error if a replica server would reject replica.log_dir or replica.data_dirs at
// start-up.
func checkDisks(cfg *config.Config) error {
	added, err := disks.Check(cfg.Node.Dir, cfg.Replica.LogDir, cfg.Replica.DataDirs.List())
	for _, dir := range added {
		err = errors.Join(err, checkDir("replica.data_dirs", dir))
	}
	return err
}

// checkPorts returns an error if two listeners are configured with the same address.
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

// checkDir returns an error unless the current user can write to dir or create it. key is the setting to name
// in the error.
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
