package raft

import (
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

// joinedCommands is a Memory whose state is its commands, one after another. It refuses a state or a command "bad".
type joinedCommands struct{ text string }

var errBadText = errors.New("bad text")

func (j *joinedCommands) Apply(c *Command) error {
	if string(c.Cmd) == "bad" {
		return errBadText
	}
	j.text += string(c.Cmd)
	c.Result = j.text
	return nil
}

func (j *joinedCommands) Snapshot() []byte { return []byte(j.text) }

func (j *joinedCommands) Restore(data []byte) error {
	if string(data) == "bad" {
		return errBadText
	}
	j.text = string(data)
	return nil
}

// startMemory returns the machine of one replica, as a start finds it in dir.
func startMemory(t *testing.T, dir string) (*memoryMachine, *joinedCommands) {
	h, state := &Host{o: Options{Dir: dir}}, new(joinedCommands)
	require.NoError(t, h.deployment().makeDirs())
	m, err := h.InMemory(1, 2, state)
	require.NoError(t, err)
	return m.(*memoryMachine), state
}

func applyText(t *testing.T, m Machine, index uint64, text string) {
	require.NoError(t, m.Apply([]Command{{Index: index, Cmd: []byte(text)}}))
}

func TestMemoryKeepsWhatWasSynced(t *testing.T) {
	d, dir := simulatedDir(t, 1)
	m, _ := startMemory(t, dir)
	commands := []Command{{Index: 3, Cmd: []byte("a")}, {Index: 5, Cmd: []byte("b")}, {Index: 6, Cmd: []byte("bad")}}
	require.ErrorIs(t, m.Apply(commands), errBadText)
	require.Equal(t, "ab", commands[1].Result)
	require.NoError(t, m.Sync())
	applyText(t, m, 7, "c")
	d.PowerOff()
	d.Resume()

	m, state := startMemory(t, dir)
	require.EqualValues(t, 5, m.Applied())
	require.Equal(t, "ab", state.text)
}

func TestMemoryOnAFullDiskIsSyncedLater(t *testing.T) {
	d, dir := simulatedDir(t, 1)
	m, _ := startMemory(t, dir)
	applyText(t, m, 3, "a")
	require.NoError(t, m.Sync())
	applyText(t, m, 4, "b")

	d.SetCapacity(1)
	require.ErrorIs(t, m.Sync(), errTryLater)
	_, state := startMemory(t, dir)
	require.Equal(t, "a", state.text)
	d.SetCapacity(0)
	d.Fail(syscall.EIO)
	err := m.Sync()
	require.ErrorIs(t, err, syscall.EIO)
	require.NotErrorIs(t, err, errTryLater)
	d.Fail(nil)

	require.NoError(t, m.Sync())
	_, state = startMemory(t, dir)
	require.Equal(t, "ab", state.text)
}

func TestMemoryIsSentAsOfItsCheckpoint(t *testing.T) {
	leader, _ := startMemory(t, t.TempDir())
	applyText(t, leader, 3, "a")
	checkpoint, err := leader.Checkpoint()
	require.NoError(t, err)
	applyText(t, leader, 5, "b")
	var stream strings.Builder
	require.NoError(t, checkpoint.Send(&stream, nil))

	follower, state := startMemory(t, t.TempDir())
	require.NoError(t, follower.Receive(4, strings.NewReader(stream.String())))
	require.Empty(t, state.text, "only staged")
	require.NoError(t, follower.Install(4))
	require.Equal(t, "a", state.text)
	require.EqualValues(t, 4, follower.Applied())

	applyText(t, follower, 5, "b")
	require.NoError(t, follower.Receive(4, strings.NewReader("a")))
	require.NoError(t, follower.Install(4))
	require.Equal(t, "ab", state.text, "a repeated snapshot takes nothing back")
}

func TestUnusableSnapshotLeavesMemoryAlone(t *testing.T) {
	dir := t.TempDir()
	m, state := startMemory(t, dir)
	applyText(t, m, 3, "a")
	require.NoError(t, m.Sync())

	require.ErrorIs(t, m.Receive(8, io.MultiReader(strings.NewReader("part"), iotest.ErrReader(io.ErrUnexpectedEOF))), io.ErrUnexpectedEOF)
	require.NoError(t, m.Install(8), "nothing is staged")
	require.NoError(t, m.Receive(9, strings.NewReader("bad")))
	require.ErrorIs(t, m.Install(9), errBadText)
	m.Discard()

	require.Equal(t, "a", state.text)
	require.Equal(t, []string{m.statePath()}, durable.Glob(m.files.path(snapshotsDir), "*"))
	_, state = startMemory(t, dir)
	require.Equal(t, "a", state.text)

	require.NoError(t, fsys.WriteFile(m.statePath(), []byte("damaged"), 0o600))
	_, err := (&Host{o: Options{Dir: dir}}).InMemory(1, 2, state)
	require.ErrorContains(t, err, "1-2.state is damaged")
}

// Once a snapshot is staged and in the log, a start installs it whatever has happened in between.
func TestInstallOfMemoryIsCompletedAfterACrash(t *testing.T) {
	stage := func(t *testing.T, dir string) {
		m, _ := startMemory(t, dir)
		applyText(t, m, 3, "old")
		require.NoError(t, m.Sync())
		require.NoError(t, m.Receive(9, strings.NewReader("new")))
	}
	install := func(t *testing.T, dir string) {
		m, state := startMemory(t, dir)
		require.NoError(t, m.Install(9))
		m.Discard()
		require.Equal(t, "new", state.text)
		require.EqualValues(t, 9, m.Applied())
	}
	atEveryCrash(t, stage, install, install)
}
