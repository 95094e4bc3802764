// Package server opens one meta or replica server from its settings: it adds
// what only the process knows, the log, the metrics registry and the engine.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth/cert"
	_ "github.com/arionkv/arion/backup/store/s3" // backups may lie there
	wiring "github.com/arionkv/arion/cmd/arion/meta"
	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/engine/rowcache"
)

// CloseTimeout bounds a clean stop: handing leaders over, draining requests
// and flushing take well under a second each.
const CloseTimeout = 10 * time.Second

// Server is a running meta or replica server.
type Server interface {
	Addr() string
	Ready() error // nil once it can serve
	Close(context.Context) error
}

// Open starts a server of one role.
type Open func(ctx context.Context, cfg *config.Config, log *logrus.Logger) (Server, error)

// OpenMeta starts a meta server.
func OpenMeta(ctx context.Context, cfg *config.Config, log *logrus.Logger) (Server, error) {
	return OpenMetaWith(ctx, cfg, log, Onebox{})
}

// Onebox is what a onebox adds to the settings of its servers. Other servers have the zero value.
type Onebox struct {
	Node    node.Onebox
	Meta    wiring.Options
	Console console.Access
}

// OpenMetaWith is OpenMeta for a onebox.
func OpenMetaWith(ctx context.Context, cfg *config.Config, log *logrus.Logger, o Onebox) (Server, error) {
	pages := newConsole(cfg, o.Console)
	deps := meta.Deps{Log: entry(log, "meta", cfg), Registry: obs.NewRegistry(), Console: pages, Onebox: o.Node}
	srv, err := wiring.OpenWith(ctx, cfg, deps, o.Meta)
	if err != nil {
		pages.Close()
		return nil, err
	}
	return &withConsole{srv, pages}, nil
}

// withConsole is a server whose console has connections of its own.
type withConsole struct {
	Server
	pages *console.Console
}

func (s *withConsole) Close(ctx context.Context) error {
	defer s.pages.Close()
	return s.Server.Close(ctx)
}

// newConsole creates the server's web console. It requires a login only in the TLS modes TLSRequire
// and TLSOnly.
func newConsole(cfg *config.Config, access console.Access) *console.Console {
	authority := ""
	if cfg.TLS.Certs != "" && (cfg.TLS.Mode == config.TLSRequire || cfg.TLS.Mode == config.TLSOnly) {
		authority = filepath.Join(cfg.TLS.Certs, cert.AuthorityFile)
	}
	pages := console.Following(func() []string { return node.Metas(cfg) }, authority)
	pages.SetAccess(access)
	return pages
}

// ReplicaOptions is what a process adds to the settings of a replica server.
type ReplicaOptions struct {
	// AlsoPort is a second port on the host of rpc.listen, for clients that expect a well-known
	// one; 0 = none.
	AlsoPort uint16
	// Storage is shared with other servers of the process, and the caller closes it after the last
	// of them. If it is nil, the server opens its own.
	Storage *rowcache.Opener
	Onebox  Onebox
}

// OpenReplica starts a replica server on RocksDB.
func OpenReplica(ctx context.Context, cfg *config.Config, log *logrus.Logger, o ReplicaOptions) (_ Server, err error) {
	deps := replica.Deps{Deps: node.Deps{Log: entry(log, "replica", cfg), Registry: obs.NewRegistry()}}
	if o.AlsoPort != 0 {
		host, _, _ := net.SplitHostPort(cfg.RPC.Listen) // it was validated
		if deps.Also, err = net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(o.AlsoPort))); err != nil {
			return nil, fmt.Errorf("--also-port: %w", err)
		}
	}
	pages := newConsole(cfg, o.Onebox.Console)
	deps.Console, deps.Onebox = pages, o.Onebox.Node
	deps.Linger = o.Storage == nil // the servers of one process stop together
	var srv Server
	if o.Storage != nil {
		srv, err = openReplicaOn(ctx, cfg, deps, o.Storage)
	} else {
		srv, err = OpenReplicaWith(ctx, cfg, deps)
	}
	if err != nil {
		pages.Close()
		if deps.Also != nil {
			err = errors.Join(err, deps.Also.Close())
		}
		return nil, err
	}
	return &withConsole{srv, pages}, nil
}

// OpenReplicaWith starts a replica server with storage of its own. Tests call it to bring more than
// a log and a registry.
func OpenReplicaWith(ctx context.Context, cfg *config.Config, deps replica.Deps) (Server, error) {
	storage, err := OpenStorage(cfg.Replica)
	if err != nil {
		return nil, fmt.Errorf("storage engine: %w", err)
	}
	srv, err := openReplicaOn(ctx, cfg, deps, storage)
	if err != nil {
		return nil, errors.Join(err, storage.Close())
	}
	return &replicaServer{Server: srv, opener: storage}, nil
}

func openReplicaOn(ctx context.Context, cfg *config.Config, deps replica.Deps, storage *rowcache.Opener) (*replica.Server, error) {
	if err := deps.Registry.Register(storage); err != nil {
		return nil, err
	}
	deps.Opener = storage
	deps.ReadTable = rocks.ReadTable
	deps.OpenForeign = func(dir string) (engine.Foreign, error) { return rocks.OpenReadOnly(dir) }
	return replica.Open(ctx, cfg, deps)
}

// rowCacheShare is the default part of replica.block_cache that holds single records. A
// record in it takes less room than its block, and a quarter of the time.
const rowCacheShare = 4

func rowCacheBytes(c config.Replica) config.Size {
	spare := c.BlockCache - c.WriteBuffer
	rows := min(c.BlockCache/rowCacheShare, spare/2)
	if c.RowCachePercent > 0 {
		rows = spare / 100 * config.Size(c.RowCachePercent)
	}
	return max(rows, rowcache.SmallestBytes)
}

// CheckMemory fails if the system would refuse OpenStorage the address space for the row cache. It
// maps as much and touches none of it, so it takes no memory from a server that runs.
func CheckMemory(c config.Replica) error {
	rows := rowCacheBytes(c)
	memory, err := syscall.Mmap(-1, 0, int(rows), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("row cache of %s: %w: %s", rows, err, lowerMemory)
	}
	return syscall.Munmap(memory)
}

const lowerMemory = "lower node.memory, or replica.block_cache if that is set instead"

// OpenStorage divides replica.block_cache between blocks and rows. The memtables
// are charged to the blocks' part, which must exceed them.
func OpenStorage(c config.Replica) (*rowcache.Opener, error) {
	rows := rowCacheBytes(c)
	e := rocks.DefaultConfig()
	e.BlockCacheBytes = uint64(max(c.BlockCache-rows, c.WriteBuffer+1))
	e.MemtablesBytes = uint64(c.WriteBuffer)
	e.Threads = c.BackgroundJobs
	e.CompactionBytesPerSec = uint64(c.CompactionRate)
	if !c.DirectGets {
		e.DirectAfter = 0
	}
	base, err := rocks.NewOpener(e)
	if err != nil {
		return nil, err
	}
	opener, err := rowcache.NewOpener(base, int64(rows))
	if errors.Is(err, syscall.ENOMEM) {
		err = fmt.Errorf("%w: %s", err, lowerMemory)
	}
	if err != nil {
		return nil, errors.Join(err, base.Close())
	}
	return opener, nil
}

// replicaServer ties the storage engine's shared caches and threads to the server's lifetime. They
// are released after the server has closed the databases that use them.
type replicaServer struct {
	*replica.Server
	opener *rowcache.Opener
}

func (s *replicaServer) Close(ctx context.Context) error {
	return errors.Join(s.Server.Close(ctx), s.opener.Close())
}

func entry(log *logrus.Logger, role string, cfg *config.Config) *logrus.Entry {
	return log.WithFields(logrus.Fields{"role": role, "node": cmp.Or(cfg.Node.Name, cfg.RPCAddress())})
}

// NewLogger makes the log of the process, on standard error.
func NewLogger(cfg config.Log) *logrus.Logger {
	return obs.NewLogger(cfg.Level, cfg.Format, os.Stderr)
}
