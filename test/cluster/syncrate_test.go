package cluster

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/test/memdisk"
)

// syncCounter is a network that counts the SYNC requests which are sent through it.
type syncCounter struct {
	env.Network
	syncs *atomic.Int64
}

func (n syncCounter) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return countingConn{c, n.syncs}, nil
}

type countingConn struct {
	net.Conn
	syncs *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.syncs.Add(int64(bytes.Count(p, []byte(frame.RPCArionSync))))
	return c.Conn.Write(p)
}

// A server with a full disk prompts its replicas to give up leadership, and they report back. That
// must not become a loop which floods the meta leader.
func TestServerSyncsOncePerSecondWithAFullDisk(t *testing.T) {
	const server, seconds = "replica1", 10
	var syncs atomic.Int64
	o := Options{Log: io.Discard, Deps: func(name string, deps *replica.Deps) {
		if name == server {
			deps.Env.Network = syncCounter{deps.Env.Network, &syncs}
		}
	}}
	Virtual(t, o, func(t *testing.T, c *Cluster) {
		c.Stop(server)
		dirA, diskA := c.AddDisk(server, "a")
		dirB, diskB := c.AddDisk(server, "b")
		c.Config(server).Replica.DataDirs = config.PathsOf("a:"+dirA, "b:"+dirB)
		c.Restart(server)
		c.WaitReady()
		mustShell(t, c, "create", "t")
		for _, tc := range []struct {
			name string
			full []*memdisk.Disk
		}{
			{"all disks have room", nil},
			{"the disks of replicas are full", []*memdisk.Disk{diskA, diskB}},
			{"the disk of the raft log is full", []*memdisk.Disk{c.Disk(server)}},
		} {
			for _, d := range tc.full {
				d.SetCapacity(d.Used() + int64(c.Config(server).Replica.DiskLowWater)/2)
			}
			time.Sleep(5 * time.Second) // for leaders to move
			syncs.Store(0)
			time.Sleep(seconds * time.Second)
			require.InDelta(t, seconds, syncs.Load(), seconds/2, tc.name)
			for _, d := range tc.full {
				d.SetCapacity(0)
			}
		}
	})
}
