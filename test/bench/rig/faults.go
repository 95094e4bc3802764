package rig

import (
	"errors"
	"syscall"
)

// Replicas returns the addresses of the replica servers.
func (c *Cluster) Replicas() []string {
	addrs := make([]string, len(c.replicas))
	for i := range addrs {
		addrs[i] = address(c.o.Port + 1 + i)
	}
	return addrs
}

// Pause freezes the replica servers until Resume. Their connections stay open.
func (c *Cluster) Pause() error { return c.signal(syscall.SIGSTOP) }

// Resume lets paused replica servers run again.
func (c *Cluster) Resume() error { return c.signal(syscall.SIGCONT) }

func (c *Cluster) signal(sig syscall.Signal) (err error) {
	for _, s := range c.replicas {
		err = errors.Join(err, s.cmd.Process.Signal(sig))
	}
	return err
}

// Kill ends all servers at once, including those that are paused or have a backlog.
func (p *Processes) Kill() {
	for _, s := range p.started {
		_ = s.cmd.Process.Kill() // it may have ended
		<-s.done
	}
	p.started = nil
}
