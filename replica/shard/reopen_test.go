package shard

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// recoveredEngine has had a disk error, and so cannot ingest files.
type recoveredEngine struct{ engine.Engine }

func (recoveredEngine) Stats() engine.Stats   { return engine.Stats{MustReopen: true} }
func (recoveredEngine) Ingest([]string) error { return errors.New("the database must be reopened") }

func TestLoadAfterADiskErrorKeepsTheReplicaRunning(t *testing.T) {
	s := closedSolo(t, identity{Group: 1, Slots: key.AllSlots})
	name := s.machine.dataDir.fresh(dbPrefix)
	e, err := s.machine.openDatabase(name, false)
	require.NoError(t, err)
	require.NoError(t, s.machine.install(recoveredEngine{e}, name))
	l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
	require.NoError(t, s.stage(l, "200", nil))
	reader, err := s.Acquire()
	require.NoError(t, err)

	s.update(s.entryOf(incrOf("before")), s.entry(command.KindLoad, l.AppendTo(nil)), s.entryOf(incrOf("n")))
	require.NoError(t, s.halted)
	require.Equal(t, []string{"1", "201"}, []string{s.value("before"), s.value("n")})
	_, found, err := reader.Get(recordKey("before"), nil)
	require.NoError(t, err, "a running read finishes with the old engine")
	require.True(t, found)
	reader.Release()

	require.NoError(t, s.machine.Sync())
	s.restart()
	require.Equal(t, []string{"1", "201"}, []string{s.value("before"), s.value("n")})
	require.Len(t, s.files(dbPrefix+"*"), 1)
}
