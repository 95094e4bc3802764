package raft

import (
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"sync/atomic"
)

// ledger is a state that adds up numbers. The result of a command is the total after it.
type ledger struct {
	total atomic.Uint64
	// padding is added to its snapshots.
	padding int
}

var errNoNumber = errors.New("no number")

// number is the command that adds n.
func number(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// padded is number(1), made size bytes long.
func padded(size int) []byte { return append(number(1), make([]byte, size-8)...) }

// checkNumber accepts a number that is followed by nothing but zeros.
func checkNumber(cmd []byte) error {
	if len(cmd) < 8 || len(cmd) > 8 && cmd[len(cmd)-1] != 0 {
		return errNoNumber
	}
	return nil
}

func (l *ledger) Apply(c *Command) error {
	if err := checkNumber(c.Cmd); err != nil {
		return err
	}
	c.Result = l.total.Add(binary.BigEndian.Uint64(c.Cmd))
	return nil
}

func (l *ledger) Snapshot() []byte { return append(number(l.total.Load()), make([]byte, l.padding)...) }

func (l *ledger) Restore(data []byte) error {
	if len(data) != 8+l.padding {
		return errNoNumber
	}
	l.total.Store(binary.BigEndian.Uint64(data))
	return nil
}

// machineStep is a point in the work of a machine at which a test can interfere.
type machineStep string

const (
	atApply      machineStep = "before commands are applied"
	atSync       machineStep = "before the sync"
	atCheckpoint machineStep = "before the checkpoint"
	atSend       machineStep = "in the middle of sending"
	atReceive    machineStep = "before receiving"
	atStaged     machineStep = "after staging"
	atInstall    machineStep = "before installing"
	atInstalled  machineStep = "after installing"
)

// hooks run at the steps of a machine. An error of a hook becomes that of the machine.
type hooks struct {
	mu     sync.Mutex
	byStep map[machineStep]func() error
	counts map[machineStep]int
}

func (h *hooks) set(step machineStep, hook func() error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byStep == nil {
		h.byStep = map[machineStep]func() error{}
	}
	h.byStep[step] = hook
}

func (h *hooks) count(step machineStep) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.counts[step]
}

func (h *hooks) reach(step machineStep) error {
	h.mu.Lock()
	if h.counts == nil {
		h.counts = map[machineStep]int{}
	}
	h.counts[step]++
	hook := h.byStep[step]
	h.mu.Unlock()
	if hook == nil {
		return nil
	}
	return hook()
}

// hookedMachine calls hooks around a Machine, and counts what has to be released.
type hookedMachine struct {
	Machine
	hooks               *hooks
	closes, checkpoints atomic.Int64
}

func (m *hookedMachine) Apply(commands []Command) error {
	if err := m.hooks.reach(atApply); err != nil {
		return err
	}
	return m.Machine.Apply(commands)
}

func (m *hookedMachine) Sync() error {
	if err := m.hooks.reach(atSync); err != nil {
		return err
	}
	return m.Machine.Sync()
}

func (m *hookedMachine) Checkpoint() (Checkpoint, error) {
	if err := m.hooks.reach(atCheckpoint); err != nil {
		return nil, err
	}
	c, err := m.Machine.Checkpoint()
	if err == nil {
		m.checkpoints.Add(1)
	}
	return hookedCheckpoint{c, m}, err
}

func (m *hookedMachine) Receive(index uint64, r io.Reader) error {
	if err := m.hooks.reach(atReceive); err != nil {
		return err
	}
	if err := m.Machine.Receive(index, r); err != nil {
		return err
	}
	return m.hooks.reach(atStaged)
}

func (m *hookedMachine) Install(index uint64) error {
	if err := m.hooks.reach(atInstall); err != nil {
		return err
	}
	if err := m.Machine.Install(index); err != nil {
		return err
	}
	return m.hooks.reach(atInstalled)
}

func (m *hookedMachine) Close() error {
	m.closes.Add(1)
	return m.Machine.Close()
}

type hookedCheckpoint struct {
	Checkpoint
	machine *hookedMachine
}

func (c hookedCheckpoint) Send(w io.Writer, stop <-chan struct{}) error {
	return c.Checkpoint.Send(writerFunc(func(b []byte) (int, error) {
		if _, err := w.Write(b[:len(b)/2]); err != nil {
			return 0, err
		}
		if err := c.machine.hooks.reach(atSend); err != nil {
			return 0, err
		}
		_, err := w.Write(b[len(b)/2:])
		return len(b), err
	}), stop)
}

func (c hookedCheckpoint) Release() {
	c.machine.checkpoints.Add(-1)
	c.Checkpoint.Release()
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// gate holds up whoever passes it, until it is opened.
type gate struct {
	reached atomic.Bool
	opened  chan struct{}
	once    sync.Once
}

func (g *gate) pass() error {
	g.reached.Store(true)
	<-g.opened
	return nil
}

func (g *gate) open() { g.once.Do(func() { close(g.opened) }) }
