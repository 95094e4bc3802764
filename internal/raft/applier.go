package raft

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Each group has its own task queue for its state machine, and uses a worker goroutine only while the queue
// is not empty. A stalled state machine therefore does not delay other groups. The core limits the length of
// the queue.

// task is either a core.Apply or a request for a checkpoint.
type task struct {
	core.Apply
	// checkpoint, if not nil, receives the requested checkpoint.
	checkpoint chan<- checkpoint
	// abandoned is closed when the requester stops waiting for the checkpoint.
	abandoned <-chan struct{}
}

func (t *task) appliesCommands() bool { return t.checkpoint == nil && t.Install == 0 }

// checkpoint is a state machine's Checkpoint together with its log position.
type checkpoint struct {
	Checkpoint
	snapshot proto.Snapshot
	err      error
}

// maxIdleCommands is the maximum capacity of the command buffer that a group retains between batches.
const maxIdleCommands = 64

func (g *Group) enqueueLocked(t task) {
	g.tasks = append(g.tasks, t)
	if !g.applying {
		g.applying = true
		g.users.Add(1)
		g.host.workers.Go(g.applier)
	}
}

// applyQueued runs tasks until the queue is empty.
func (g *Group) applyQueued() {
	defer g.users.Done()
	b := batches.Get().(*batch)
	defer batches.Put(b)
	for t, count := g.nextTasks(); count > 0; t, count = g.nextTasks() {
		if t.checkpoint != nil {
			g.makeCheckpoint(t)
			continue
		}
		if err := guarded(func() error { return g.apply(t) }); err != nil {
			g.Fail(err)
		}
		g.run(b, func(c *core.Core) {
			for range count {
				c.Applied()
			}
		})
		g.host.finish(b, true, g.commands)
		clear(g.commands)
		if g.commands = g.commands[:0]; cap(g.commands) > maxIdleCommands {
			g.commands = nil
		}
	}
}

// nextTasks removes the next tasks from the queue, and returns the first of them and their number. Consecutive
// tasks that apply commands are removed together, and their commands are collected in g.commands. Any other task
// is removed on its own. If the count is 0, the queue is empty and the worker must exit.
func (g *Group) nextTasks() (first task, count int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.tasks) == 0 {
		g.applying = false
		return task{}, 0
	}
	for first = g.tasks[0]; count < len(g.tasks) && g.tasks[count].appliesCommands(); count++ {
		for _, e := range g.tasks[count].Commands {
			g.commands = append(g.commands, Command{Index: e.Index, Cmd: e.Cmd})
		}
	}
	count = max(count, 1)
	rest := copy(g.tasks, g.tasks[count:])
	clear(g.tasks[rest:])
	g.tasks = g.tasks[:rest]
	return first, count
}

func (g *Group) apply(t task) error {
	switch {
	case t.Install != 0:
		if err := g.machine.Install(t.Install); err != nil {
			return fmt.Errorf("install the snapshot of entry %d: %w", t.Install, err)
		}
	case len(g.commands) > 0:
		return g.machine.Apply(g.commands)
	}
	return nil
}

// makeCheckpoint creates a checkpoint of the state machine. No commands are applied while it runs, so the log
// position that the core reports matches the checkpoint exactly.
func (g *Group) makeCheckpoint(t task) {
	c := checkpoint{snapshot: inspect(g, (*core.Core).Position)}
	c.err = guarded(func() (err error) {
		c.Checkpoint, err = g.machine.Checkpoint()
		return err
	})
	select {
	case t.checkpoint <- c:
	case <-t.abandoned:
		if c.err == nil {
			c.Release()
		}
	}
}

// sync makes the state machine durable before a log truncation. It runs concurrently with Apply.
func (g *Group) sync() {
	err := guarded(g.machine.Sync)
	switch {
	case errors.Is(err, errTryLater):
		g.log.WithError(err).Warn("postponing truncation of the raft log")
	case err != nil:
		g.Fail(err)
	}
	g.do(func(c *core.Core) { c.Synced(err == nil) })
}
