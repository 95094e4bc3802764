package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/test/memdisk"
)

// Goroutines cannot be killed. A crash therefore cuts the server off from the network and sets the
// state of its disk aside. What is left, a ghost, is closed in the background. Nobody hears it,
// and what it writes is discarded.

// ErrCrashed is what TryRestart returns if the server has crashed while it started.
var ErrCrashed = errors.New("the server has crashed while starting")

// Disk is the disk of a server in a World. When a change of the raft directory fails by Disk.Fail,
// the server is killed, as a real one ends itself.
func (c *Cluster) Disk(name string) *memdisk.Disk {
	n, m := c.node(name), c.machine(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(m.disks) == 0 {
		panic("cluster: " + name + " has no simulated disk, because of Options.RealFiles")
	}
	return m.disks[0]
}

// AddDisk mounts a further, empty disk on the machine of a server in a World, and returns its
// directory. The server uses it once it is told to.
func (c *Cluster) AddDisk(name, tag string) (dir string, _ *memdisk.Disk) {
	dir = filepath.Join(c.dir, name+"-"+tag)
	return dir, c.addDisk(c.node(name), dir)
}

func (c *Cluster) addDisk(n *node, dir string) *memdisk.Disk {
	d := memdisk.New(dir, n.machine.random.Uint64())
	d.Watch(n.watchDisk)
	c.world.mount(dir, d)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.machine.disks = append(n.machine.disks, d)
	return d
}

// Kill ends servers in a World at once, as SIGKILL does. Their peers see the connections close, and
// their files stay as they are. With Options.RealFiles, the files are those of a clean stop.
func (c *Cluster) Kill(names ...string) {
	for _, name := range names {
		c.node(name).crash(c.machine(name), false)
	}
}

// PowerOff cuts the power of servers in a World. Their peers hear nothing, and their disks lose
// none, some or all of what has not been synced.
func (c *Cluster) PowerOff(names ...string) {
	for _, name := range names {
		c.node(name).crash(c.machine(name), true)
	}
}

// PowerOffAfter has the power of a server fail just before the nth further change or sync of its
// disk; 0 withdraws that. Disks take no time, so this is the only way to interrupt a sequence of
// such steps. It may be called before Restart.
func (c *Cluster) PowerOffAfter(name string, n int) { c.machine(name).powerFuse.Store(int64(n)) }

// KillAfter is PowerOffAfter for Kill.
func (c *Cluster) KillAfter(name string, n int) { c.machine(name).killFuse.Store(int64(n)) }

// Wipe empties the disks of a server that does not run.
func (c *Cluster) Wipe(name string) {
	c.t.Helper()
	n := c.node(name)
	n.changing.Lock()
	defer n.changing.Unlock()
	n.closeGhost()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.srv != nil {
		c.t.Errorf("wipe %s: it is running", name)
	} else if n.machine != nil && len(n.machine.disks) > 0 {
		for _, d := range n.machine.disks {
			d.Wipe()
		}
	} else if err := os.RemoveAll(n.cfg.Node.Dir); err != nil {
		c.t.Errorf("wipe %s: %v", name, err)
	}
}

// watchDisk is called before each change of a disk.
func (n *node) watchDisk(path string, failure error) {
	switch m := n.machine; {
	case m.powerFuse.Add(-1) == 0:
		n.crash(m, true)
	case m.killFuse.Add(-1) == 0:
		n.crash(m, false)
	case failure != nil && strings.Contains(path, string(filepath.Separator)+identity.RaftDir):
		n.crash(m, false) // a failed raft log ends the process
	}
}

// crash takes the network first, so that nothing is acknowledged that the disk has yet to store.
func (n *node) crash(m *machine, power bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if power {
		m.host.PowerOff()
	} else {
		m.host.Crash()
	}
	memdisk.Crash(m.disks...)
	for _, d := range m.disks {
		if power {
			d.PowerOff()
		}
	}
	if n.crashed = true; n.srv != nil {
		n.ghost, n.srv = n.srv, nil
	}
	go func() {
		n.changing.Lock()
		defer n.changing.Unlock()
		n.closeGhost()
	}()
}

// closeGhost completes a crash, if there was one. n.changing must be held.
func (n *node) closeGhost() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closeGhostAndRelock()
}

func (n *node) closeGhostAndRelock() {
	if ghost := n.ghost; ghost != nil {
		n.ghost = nil
		n.mu.Unlock()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = ghost.Close(ctx) // complains about the network
		n.mu.Lock()
	}
	if n.crashed {
		for _, d := range n.machine.disks {
			d.Resume()
		}
	}
}

// boot makes the machine usable after a crash, and reports whether the server is still to be
// started. n.changing must be held.
func (n *node) boot() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closeGhostAndRelock(); n.crashed {
		n.machine.host.Boot()
		n.crashed = false
	}
	return n.srv == nil
}
