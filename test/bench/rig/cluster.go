package rig

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
)

// Options of a cluster.
type Options struct {
	Arion    string // the binary; empty = the lab's
	Replicas int    // replica servers
	Spare    int    // further ones, for StartSpares
	Memory   string // node.memory of each of them; empty = the default
	// Settings are environment variables of all servers.
	Settings []string
	// Tables are created at the start.
	Tables []Table
}

// Table describes a table with a replica on every server. Zero stands for a default.
type Table struct {
	Name               string
	Shards, Partitions int
	Envs               map[string]string
}

// Cluster is the running servers of Arion or of a peer.
type Cluster struct {
	Processes
	Addrs []string     // of the servers that keep records
	Meta  string       // the meta server's address; empty for a peer
	Admin *admin.Admin // nil for a peer

	replicas []*Process // they keep the records, each in a directory of its name
	arion    string     // the program for Shell
	cgroups  []string   // see Confine
	options  Options    // of the replica servers
	port     int        // of the meta server; theirs follow
	kept     bool       // see Annex
}

// Start runs a meta server and replica servers, and waits until they are ready. Each is a process of its own, as in
// production: a onebox would spare them the switches between processes, and its memory could not be told apart.
func (l *Lab) Start(ctx context.Context, o Options) (*Cluster, error) {
	o.Arion = cmp.Or(o.Arion, l.Arion)
	return l.start(1+o.Replicas+o.Spare, func(c *Cluster, port int) error {
		c.Meta = address(port)
		err := c.launch(o, "meta", "meta", c.Meta)
		if o.Memory != "" {
			o.Settings = append([]string{"ARION_NODE_MEMORY=" + o.Memory}, o.Settings...)
		}
		c.options, c.port = o, port
		if err == nil {
			err = c.growTo(o.Replicas)
		}
		if err == nil {
			c.Admin, err = admin.Open(ctx, []string{c.Meta})
		}
		for i := 0; i < len(o.Tables) && err == nil; i++ {
			err = c.CreateTable(ctx, o.Tables[i])
		}
		return err
	})
}

// StartSpares adds the spare replica servers, and waits until they are ready.
func (c *Cluster) StartSpares() error { return c.growTo(c.options.Replicas + c.options.Spare) }

func (c *Cluster) growTo(replicas int) (err error) {
	for i := len(c.Addrs) + 1; i <= replicas && err == nil; i++ {
		c.Addrs = append(c.Addrs, address(c.port+i))
		err = c.launch(c.options, "replica", "replica"+strconv.Itoa(i), address(c.port+i))
	}
	c.replicas = c.started[1:]
	return err
}

func (c *Cluster) launch(o Options, role, name, addr string) error {
	env := append([]string{
		"ARION_NODE_DIR=" + filepath.Join(c.Dir, name), "ARION_NODE_NAME=" + name,
		"ARION_RPC_LISTEN=" + addr, "ARION_META_SERVERS=" + c.Meta, "ARION_NODE_CLUSTER=bench-" + filepath.Base(c.Dir),
	}, o.Settings...)
	s, err := c.Launch(name, env, o.Arion, role)
	if err != nil {
		return err
	}
	return s.await(func() bool { return ready(addr + "/readyz") })
}

// Close ends the servers and removes their files, before the lab would. It may be repeated.
func (c *Cluster) Close() {
	if c.Admin != nil && c.started != nil {
		c.Admin.Close()
	}
	c.Stop()
	dirs := c.cgroups
	if !c.kept {
		dirs = append(dirs, c.Dir)
	}
	for _, dir := range dirs {
		if err := os.RemoveAll(dir); err != nil {
			log.Print(err)
		}
	}
}

func ready(page string) bool {
	client := http.Client{Timeout: time.Second}
	resp, err := client.Get("http://" + page)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// CreateTable makes a new table, and waits until all replicas are there.
func (c *Cluster) CreateTable(ctx context.Context, t Table) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	o := admin.CreateOptions{Partitions: t.Partitions, Replicas: len(c.Addrs), Envs: map[string]string{}, FailIfExists: true}
	maps.Copy(o.Envs, t.Envs)
	if t.Shards > 0 {
		o.Envs[setting.Shards] = strconv.Itoa(t.Shards)
	}
	if _, err := c.Admin.CreateTable(ctx, t.Name, o); err != nil {
		return err
	}
	return c.Admin.WaitReady(ctx, t.Name)
}

// Shard returns the only shard of a table.
func (c *Cluster) Shard(ctx context.Context, table string) (admin.Shard, error) {
	shards, err := c.Admin.Shards(ctx, table)
	if err != nil || len(shards) != 1 {
		return admin.Shard{}, errors.Join(errors.New("the table's shard is unknown"), err)
	}
	return shards[0], nil
}

// Shell is Output for a command of the lab's program on this cluster.
func (c *Cluster) Shell(ctx context.Context, args ...any) ([]byte, *syscall.Rusage, error) {
	return Output(ctx, c.arion, append([]any{"--meta", c.Meta}, args...)...)
}

// Bench runs `arion bench` against a table. When ctx ends, what was measured until
// then is the result.
func (c *Cluster) Bench(ctx context.Context, table, workload string, args ...any) (*load.Result, error) {
	command := []any{"bench", "--table", table, "--workload", workload, "--quiet", "-o", "json"}
	for _, s := range c.replicas {
		command = append(command, "--server-pid", s.PID())
	}
	var r bench.Report
	out, _, err := c.Shell(ctx, append(command, args...)...)
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	return load.ResultOf(r), errors.Join(err, c.alive())
}

// BenchDuring is Bench with an action that begins after a delay. The load ends with the action.
func (c *Cluster) BenchDuring(ctx context.Context, delay time.Duration, action func() error, table, workload string, args ...any) (*load.Result, error) {
	loading, stop := context.WithCancel(ctx)
	var acting errgroup.Group
	acting.Go(func() error {
		defer stop()
		if err := Sleep(ctx, delay); err != nil {
			return err
		}
		return action()
	})
	r, err := c.Bench(loading, table, workload, append([]any{"--duration", time.Hour}, args...)...)
	return r, errors.Join(err, acting.Wait())
}

// alive reports a replica server that has ended.
func (c *Cluster) alive() error {
	for _, s := range c.replicas {
		if !s.Running() {
			return fmt.Errorf("%s has ended: %s", s.name, s.lastWords())
		}
	}
	return nil
}
