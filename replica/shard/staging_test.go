package shard

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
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

// Replicas without the files stop at the entry of a load. If they were half of the voters or more,
// the shard would stop with them.
func TestLoadIsProposedOnlyIfAMajorityCanIngestIt(t *testing.T) {
	for _, tc := range []struct {
		name        string
		staged      []int64
		flush, want error
		value       string
	}{
		{name: "three of four", staged: []int64{1, 2, 3}, value: "100"},
		{name: "two and a learner", staged: []int64{1, 2, 5}, want: kv.ErrOutdated},
		{name: "the leader cannot flush", staged: []int64{1, 2, 3}, flush: errInjected, want: errInjected},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := reporting(t)
			l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
			require.NoError(t, s.stage(l, "100", nil))
			s.faults.Add(faulty.Fault{Op: faulty.Flush, Times: 1, Err: tc.flush})

			answer := errors.New("no answer")
			s.Ingest(l, tc.staged, func(err error) { answer = err })
			s.commitQueued()
			require.ErrorIs(t, answer, tc.want)
			require.Equal(t, tc.value, s.value("n"))
		})
	}
}

// Staged files go once the log has ruled their load out. An entry for it that is still on its way
// must then pass without them, and without effect.
func TestLateEntryOfAPrunedLoadStopsNobody(t *testing.T) {
	for name, ruleOut := range map[string]func(*Shard, func(error)){
		"given up":           func(p *Shard, done func(error)) { p.GiveUpLoad(5, done) },
		"a later load ended": func(p *Shard, done func(error)) { p.GiveUpLoad(6, done) },
		"split":              func(p *Shard, done func(error)) { p.Split(firstSplit, done) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSolo(t)
			s.follows(1, 2)
			l := command.Load{Plan: s.LoadState().PlanLoad(5), Records: 1}
			require.NoError(t, s.stage(l, "100", nil))

			ruleOut(s.Shard, func(err error) { require.NoError(t, err) })
			require.NoError(t, s.Staging().Prune(s.LoadState()))
			require.Len(t, s.files(stagedPrefix+"*"), 1, "nothing is committed yet")
			s.commitQueued()
			require.NoError(t, s.Staging().Prune(s.LoadState()))
			require.Empty(t, s.files(stagedPrefix+"*"))

			s.update(s.entry(command.KindLoad, l.AppendTo(nil)))
			require.NoError(t, s.halted)
			require.Empty(t, s.value("n"))
		})
	}
}

// The files hold the time at which they were staged, and readers are shown that of the entry. A
// replica that gets them in a snapshot has never seen the entry.
func TestTimeOfALoadTravelsWithASnapshot(t *testing.T) {
	leader, s := newSolo(t), newSolo(t)
	l := command.Load{Plan: leader.LoadState().PlanLoad(5), Records: 1}
	require.NoError(t, leader.stage(l, "100", nil))
	leader.update(leader.entry(command.KindLoad, l.AppendTo(nil)))

	require.NoError(t, s.takeSnapshotOf(leader))
	requireCounterTime(t, s.Shard, leader.ClockMS())
	require.True(t, s.LoadState().LoadEnded(5))
}
