package shard

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/record"
)

// stage stages a load of one record, "n".
func (s *solo) stage(l command.Load, value string, failure error) error {
	return s.Staging().Stage(func(dir string) (command.Load, error) {
		var b engine.Batch
		b.PutHeader(recordKey("n"), record.Header{Index: l.Plan.Version, WriteTimeMS: 1}, []byte(value))
		return l, errors.Join(engine.WriteTable(s.live(), filepath.Join(dir, StagedRecords), &b), failure)
	})
}

func TestLoadIsStagedWhollyAndOnce(t *testing.T) {
	s := newSolo(t)
	l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
	require.ErrorIs(t, s.stage(l, "100", errInjected), errInjected)
	require.NoError(t, s.stage(l, "200", nil))
	require.NoError(t, s.stage(l, "300", nil))
	require.Empty(t, s.files("*"+tmpSuffix))
	s.restart()
	s.update(s.entryOf(incrOf("n")), s.entry(command.KindLoad, l.AppendTo(nil)), s.entryOf(incrOf("n")))
	require.NoError(t, s.halted)
	require.Equal(t, "201", s.value("n"))
}

func TestReplicaStopsUnlessItHasStagedTheSameFiles(t *testing.T) {
	for name, spoil := range map[string]func(Staging, *command.Load){
		"other checksum":   func(_ Staging, l *command.Load) { l.Sum++ },
		"other count":      func(_ Staging, l *command.Load) { l.Records++ },
		"table lost":       func(s Staging, l *command.Load) { _ = os.Remove(s.path(l.Plan, StagedRecords)) },
		"description torn": func(s Staging, l *command.Load) { _ = os.Truncate(s.path(l.Plan, stagedEntry), 3) },
	} {
		s := newSolo(t)
		l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
		require.NoError(t, s.stage(l, "100", nil))
		spoil(s.Staging(), &l)
		s.update(s.entryOf(incrOf("n")), s.entry(command.KindLoad, l.AppendTo(nil)))
		require.ErrorIs(t, s.halted, ErrNotStaged, name)
		require.Equal(t, "1", s.value("n"), name)
	}
}

func TestIngestWaitsOutAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSolo(t)
		l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
		require.NoError(t, s.stage(l, "100", nil))
		s.faults.Add(faulty.Fault{Op: faulty.Apply, Times: 2, Err: engine.ErrNoSpace})
		s.update(s.entry(command.KindLoad, l.AppendTo(nil)))
		s.restart()
		require.EqualValues(t, 1, s.AppliedIndex())
		require.Equal(t, "100", s.value("n"))
	})
}
