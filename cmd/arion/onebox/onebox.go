package onebox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/cmd/arion/dirformat"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/engine/rowcache"
)

// startTimeout bounds the time from the first server to the last table. A
// restart after a crash replays raft logs, which may take some seconds.
const startTimeout = 2 * time.Minute

// Run starts the servers, makes the tables, prints READY and serves until ctx
// ends. cfg gives the settings that all servers share.
//
// The caller must hold the lock on o.Dir and have called Recall and Validate. If the start fails,
// the servers that did start are closed before Run returns.
func Run(ctx context.Context, o *Options, cfg *config.Config, log *logrus.Logger, out io.Writer) error {
	if err := o.checkPorts(); err != nil {
		return err
	}
	own, err := o.inspectNetwork(ctx)
	if err != nil {
		return err
	}
	if err := o.record(); err != nil {
		return err
	}
	b := &box{options: o, shared: cfg, log: log, own: own}
	if err := b.convert(); err != nil {
		return err
	}
	if b.storage, err = server.OpenStorage(b.pooled()); err != nil {
		return fmt.Errorf("storage engine: %w", err)
	}
	if warning := o.warning(); warning != "" {
		log.Warn(warning)
	}
	err = b.start(ctx)
	if err == nil {
		b.serving.Store(true)
		// One write: a program that reads the first line may close its pipe at once.
		_, _ = fmt.Fprintf(out, "READY %s\n%s", strings.Join(o.advertisedMetas(), ","), b.guide)
		<-ctx.Done()
		b.serving.Store(false)
		log.Info("stopping")
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil // asked to stop while starting
	}
	return errors.Join(err, b.close(), b.storage.Close())
}

// box is a running onebox.
type box struct {
	options *Options
	shared  *config.Config
	log     *logrus.Logger
	own     machineAddresses
	serving atomic.Bool // from READY until the stop

	// storage holds the caches and memtables of all replica servers, so that a table with one shard
	// can use the whole budget. Each server reports their figures, as it does those of the Go heap.
	storage *rowcache.Opener

	metas, replicas []server.Server
	guide           string // for clients; see Options.guide
}

// convert converts the directories of an earlier release. That needs no consent, since all servers of a onebox are
// upgraded together.
func (b *box) convert() error {
	var servers []dirformat.Server
	for _, n := range b.options.metas() {
		servers = append(servers, dirformat.Server{Config: b.config(n), Role: identity.RoleMeta})
	}
	for _, n := range b.options.replicas() {
		servers = append(servers, dirformat.Server{Config: b.config(n), Role: identity.RoleReplica})
	}
	return dirformat.Convert(b.log, servers...)
}

// start brings the servers up, metas first: replica servers register with them.
func (b *box) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout,
		fmt.Errorf("the onebox was not ready after %s; see the log", startTimeout))
	defer cancel()
	begin := time.Now()
	var err error
	if b.metas, err = b.open(ctx, b.options.metas(), b.openMeta); err != nil {
		return err
	}
	if b.replicas, err = b.open(ctx, b.options.replicas(), b.openReplica); err != nil {
		return err
	}
	if err := b.waitReady(ctx); err != nil {
		return err
	}
	if err := b.makeTables(ctx); err != nil {
		return err
	}
	if err := b.welcomeClients(ctx); err != nil {
		return err
	}
	b.log.WithField("took", time.Since(begin).Round(time.Millisecond)).Info("onebox ready")
	return nil
}

// open starts servers of one role side by side: a meta group elects its leader
// only once a majority runs. What was opened is returned with an error, too.
func (b *box) open(ctx context.Context, nodes []node, open server.Open) ([]server.Server, error) {
	servers := make([]server.Server, len(nodes))
	var group errgroup.Group
	for i, n := range nodes {
		group.Go(func() error {
			srv, err := open(ctx, b.config(n), b.log)
			if err != nil {
				return fmt.Errorf("start %s on %s: %w", n.name, n.addr, err)
			}
			servers[i] = srv
			return nil
		})
	}
	err := group.Wait()
	return slices.DeleteFunc(servers, func(s server.Server) bool { return s == nil }), err
}

func (b *box) openMeta(ctx context.Context, cfg *config.Config, log *logrus.Logger) (server.Server, error) {
	return server.OpenMetaWith(ctx, cfg, log, b.additions(cfg))
}

func (b *box) openReplica(ctx context.Context, cfg *config.Config, log *logrus.Logger) (server.Server, error) {
	o := server.ReplicaOptions{Storage: b.storage, Onebox: b.additions(cfg)}
	if cfg.Node.Name == b.options.replicas()[0].name {
		o.AlsoPort = b.options.AlsoPort
	}
	return server.OpenReplica(ctx, cfg, log, o)
}

// additions returns what the server with these settings needs to know of the onebox.
func (b *box) additions(cfg *config.Config) server.Onebox {
	o := b.options
	open := !o.listenIP().IsLoopback()
	var added server.Onebox
	added.Node.Ready = b.ready
	added.Node.Open = open
	added.Meta.Placeholders = b.givesWay
	added.Meta.DistinctTableIDs = open
	added.Console = console.Access{Host: o.Advertise, RemoteChanges: o.RemoteAdmin}
	if host := o.advertisedHost(); host != loopback {
		added.Meta.AdvertisedHost = host
	}
	if !o.listensOnLoopback() {
		added.Node.Loopback = node{addr: cfg.RPC.Listen}.on(loopback)
	}
	if open && !o.RemoteAdmin {
		added.Node.IsOutside = b.own.isOutside
		added.Console.Refusal = auth.ErrOutside
	}
	return added
}

// pooled returns the settings of the shared storage: the budgets of all replica servers together.
func (b *box) pooled() config.Replica {
	c := b.config(b.options.replicas()[0]).Replica
	c.BlockCache *= config.Size(b.options.Replicas)
	c.WriteBuffer *= config.Size(b.options.Replicas)
	return c
}

// config derives one server's settings from the shared ones. Memory budgets
// are meant for the process, so the replica servers divide them.
func (b *box) config(n node) *config.Config {
	c := *b.shared
	c.Node.Dir = filepath.Join(b.options.Dir, n.name)
	c.Node.Name = n.name
	dirs := c.Replica.DataDirs.List()
	for i, dir := range dirs { // each server has its own directory on every disk
		dirs[i] = filepath.Join(dir, n.name)
	}
	c.Replica.DataDirs = config.PathsOf(dirs...)
	if c.Replica.LogDir != "" {
		c.Replica.LogDir = filepath.Join(c.Replica.LogDir, n.name)
	}
	c.RPC.Listen, c.RPC.Advertise = n.addr, ""
	c.Raft.Listen, c.Raft.Advertise = "", ""
	c.Gossip.Listen, c.Gossip.Advertise = "", ""
	c.Meta.Servers = b.options.MetaList()
	if b.options.listening(n) != n.addr || b.options.advertised(n) != n.addr {
		c.Raft.Listen, c.Gossip.Listen = c.RaftListen(), c.GossipListen() // still derived from loopback
		c.RPC.Listen, c.RPC.Advertise = b.options.listening(n), n.addr
		if !slices.Contains(c.Meta.Servers, n.addr) {
			c.RPC.Advertise = b.options.advertised(n)
		}
	}
	if dir, err := filepath.Abs(filepath.Join(b.options.Dir, "backups")); err == nil && c.Backup.Dir == "" {
		c.Backup.Dir = dir
	}
	c.ShareProcess(b.options.Replicas)
	share := config.Size(b.options.Replicas)
	c.Replica.BlockCache = max(c.Replica.BlockCache/share, smallestCache)
	c.Replica.WriteBuffer = max(c.Replica.WriteBuffer/share, smallestBuffer)
	return &c
}

// Below these RocksDB flushes tiny files: each shard of a node wants a piece of
// the buffer. The cache must exceed the buffer, which is charged to it.
const (
	smallestCache  = 32 * config.MB
	smallestBuffer = 8 * config.MB
)

// waitReady waits until every server says that it can serve.
func (b *box) waitReady(ctx context.Context) error {
	return poll(ctx, b.serversReady)
}

func (b *box) serversReady() error {
	for _, s := range slices.Concat(b.metas, b.replicas) {
		if err := s.Ready(); err != nil {
			return fmt.Errorf("%s is not ready: %w", s.Addr(), err)
		}
	}
	return nil
}

// pollInterval is short against an election (0.5 s) and costs nothing.
const pollInterval = 20 * time.Millisecond

// poll repeats check until it gives nil; when ctx ends first, the error holds
// the last one of check.
func poll(ctx context.Context, check func() error) error {
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(pollInterval):
		}
	}
}

// close stops the replica servers, then the metas they report to.
func (b *box) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), server.CloseTimeout)
	defer cancel()
	return errors.Join(closeAll(ctx, b.replicas), closeAll(ctx, b.metas))
}

func closeAll(ctx context.Context, servers []server.Server) error {
	var group errgroup.Group
	for _, s := range servers {
		group.Go(func() error {
			if err := s.Close(ctx); err != nil {
				return fmt.Errorf("stop %s: %w", s.Addr(), err)
			}
			return nil
		})
	}
	return group.Wait()
}
