package commands_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestLifeOfAPlan(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	id := l.Says("backup.create night file:./ every=3600 keep=2 a")
	want := plan.Plan{Name: "night", To: metatest.Here, Tables: []string{"a"}, Every: 3600, Keep: 2, First: l.Time.Unix(), Next: l.Time.Unix() + 3600, Run: id}
	require.Equal(t, []plan.Status{{Plan: want}}, metatest.FromJSON[[]plan.Status](t, l.Says("backup.plans")))
	l.Refuses("backup.create night file:./ every=- keep=-", "is still running backup "+id)

	last := plan.Result{ID: id, UnixSec: l.Time.Unix(), Whole: l.Time.Unix()}
	l.SetPlan(want.End(last))
	l.Silence()
	require.NotEqual(t, id, l.Says("backup.create night file:./ every=7200 keep=-"))
	require.Equal(t, last, l.Plan("night").Last, "a changed plan remembers its last good backup")

	l.Says("backup.cancel night")
	require.Equal(t, "[]", l.Says("backup.plans"))
	l.Refuses("backup.create ../x file:./ every=- keep=-", "not a valid plan name")
	l.Refuses("backup.create x file:///etc every=- keep=-", "backup.dir")
}

func TestOnlyFinishedSinglePlansAreForgotten(t *testing.T) {
	l := newLeader(t, 0)
	old, recent := plan.Result{UnixSec: l.Time.Add(-8 * 24 * time.Hour).Unix()}, plan.Result{UnixSec: l.Time.Add(-6 * 24 * time.Hour).Unix()}
	for _, p := range []plan.Plan{{Name: "old", Last: old}, {Name: "recent", Last: recent}, {Name: "monthly", Every: 30 * 86400, Last: old}, {Name: "running", Run: "x"}} {
		l.SetPlan(p)
	}
	l.Says("backup.create new file:./ every=- keep=-")
	require.Equal(t, []string{"monthly", "new", "recent", "running"}, slices.Sorted(maps.Keys(l.Catalog.Plans())))
}

func TestAmountsDoNotWrap(t *testing.T) {
	l := newLeader(t, 2)
	id := l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 1)})
	l.Refuses("backup.restore file:./ "+id+" a b until=- replicas=4294967297", "replicas=N")
	l.Refuses("backup.create x file:./ every=9223372036854775807 keep=-", "every=N")
	l.Refuses("backup.create x file:./ - keep=-", "every=N")
}

func TestDamagedBackupIsListedBesideOthers(t *testing.T) {
	l := newLeader(t, 0)
	bad, good := l.Save(backup.Manifest{Plan: "a"}), l.Save(backup.Manifest{Plan: "b"})
	require.NoError(t, filepath.WalkDir(l.Stores.Dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(path, bad) {
			return os.Truncate(path, 10)
		}
		return err
	}))
	list := metatest.FromJSON[[]plan.Summary](t, l.Says("backup.list file:./"))
	require.Len(t, list, 2)
	require.Equal(t, []string{bad, good, ""}, []string{list[0].ID, list[1].ID, list[1].Trouble})
	require.Contains(t, list[0].Trouble, "damaged")
}

// The scheduler would take a second backup with the same id for the one that it has finished.
func TestBackupsWithinOneSecondHaveDifferentIDs(t *testing.T) {
	l := newLeader(t, 0)
	first := l.Says("backup.create p file:./ every=- keep=-")
	l.SetPlan(l.Plan("p").End(plan.Result{ID: first, UnixSec: l.Time.Unix()}))
	require.Greater(t, l.Says("backup.create p file:./ every=- keep=-"), first)
}

// A restore takes the greatest id for the newest backup.
func TestLaterBackupOfAnotherPlanHasAGreaterID(t *testing.T) {
	l := newLeader(t, 0)
	first := l.Says("backup.create z file:./ every=- keep=-")
	l.SetPlan(l.Plan("z").End(plan.Result{ID: first, UnixSec: l.Time.Unix()}))
	running := l.Says("backup.create m file:./ every=- keep=-")
	require.Greater(t, running, first)
	require.Greater(t, l.Says("backup.create a file:./ every=- keep=-"), running)
}

// The scheduler and the replica servers tell backups apart by their ids alone.
func TestPlanThatIsMadeAgainAtOnceHasANewID(t *testing.T) {
	l, last := newLeader(t, 0), ""
	for _, finished := range []bool{false, true, false, false} {
		id := l.Says("backup.create p file:./ every=- keep=-")
		require.Greater(t, id, last)
		if last = id; finished {
			l.SetPlan(l.Plan("p").End(plan.Result{ID: id, UnixSec: l.Time.Unix()}))
		}
		l.Says("backup.cancel p")
	}
	l.Time = l.Time.Add(-time.Hour)
	require.Equal(t, plan.Stamp(l.Time)+"-p", l.Says("backup.create p file:./ every=- keep=-"), "a clock that was ahead has no lasting effect")
}

func TestUnreadablePlanCanBeCancelled(t *testing.T) {
	l := newLeader(t, 0)
	l.Must(&catalog.ChangePlan{Name: "p", Now: "{"})
	l.Refuses("backup.create p file:./ every=- keep=-", "invalid backup plan")
	l.Says("backup.cancel p")
	require.Equal(t, "[]", l.Says("backup.plans"))
}

func TestOfTwoPlansWithOneNameTheFirstStays(t *testing.T) {
	l := newLeader(t, 0)
	l.BeforeNextProposal(func() { l.Says("backup.create p file:./ every=- keep=1") })
	_, err := l.Run("backup.create", "p", metatest.Here, "every=-", "keep=2")
	require.ErrorContains(t, err, "changed concurrently")
	require.Equal(t, 1, l.Plan("p").Keep)
}

func TestBoundsOfAPlan(t *testing.T) {
	for _, tc := range []struct{ good, bad, why string }{
		{"every=60 keep=-", "every=59 keep=-", "at least 60 s"},
		{"every=2147483647 keep=-", "every=2147483648 keep=-", "every=N"},
		{"every=- keep=1", "every=- keep=0", "keep=N"},
		{"every=90 keep=70", "keep=70 every=90", "every=N"},
	} {
		l := newLeader(t, 0)
		l.Refuses("backup.create p file:./ "+tc.bad, tc.why)
		l.Says("backup.create p file:./ " + tc.good)
	}
}

// The operator hears of a directory that is not shared at once, and not from an alert at night.
func TestPlanNeedsAStoreThatTheNodesSee(t *testing.T) {
	l := newLeader(t, 1)
	l.Answer = func(_, _ string, _, result frame.Message) error {
		result.(*arion.BackupResponse).Err = base.ErrorCodeOf(code.ObjectNotFound)
		return nil
	}
	l.Refuses("backup.create p file:./ every=- keep=-", metatest.Address(1)+" do not share")
}
