package service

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
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
)

// here is backup.dir itself, which the tools of Pegasus call local_service.
const here = "file:./"

func (l *leader) plan(name string) plan.Plan {
	l.t.Helper()
	p, err := plan.Parse(l.state.Plans()[name])
	require.NoError(l.t, err)
	return p
}

func (l *leader) setPlan(p plan.Plan) {
	l.must(&catalog.ChangePlan{Name: p.Name, Was: l.state.Plans()[p.Name], Now: p.Text()})
}

// save writes the manifest of a backup that began now, and returns its id.
func (l *leader) save(m backup.Manifest) string {
	at, err := l.o.Stores.Open(here)
	require.NoError(l.t, err)
	m.ID, m.Ended = plan.Plan{Name: m.Plan}.ID(l.now), l.now.Add(time.Second)
	require.NoError(l.t, m.Write(l.ctx, at))
	return m.ID
}

// savedTable has two shards of unequal size, without files.
func savedTable(name string, id int32) []backup.Table {
	return []backup.Table{{Name: name, ID: id, Partitions: 8, Replicas: 2, Envs: map[string]string{}, Shards: []backup.Shard{
		{Slots: key.Slots{To: 0x2000}, UntilMS: 5000}, {Number: 1, Slots: key.Slots{From: 0x2000, To: key.SlotCount}, UntilMS: 6000},
	}}}
}

func TestLifeOfAPlan(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	id := l.says("backup.create night file:./ every=3600 keep=2 a")
	want := plan.Plan{Name: "night", To: here, Tables: []string{"a"}, Every: 3600, Keep: 2, First: l.now.Unix(), Next: l.now.Unix() + 3600, Run: id}
	require.Equal(t, []plan.Status{{Plan: want}}, fromJSON[[]plan.Status](t, l.says("backup.plans")))
	l.refuses("backup.create night file:./ every=- keep=-", "is making backup "+id)

	last := plan.Result{ID: id, UnixSec: l.now.Unix(), Whole: l.now.Unix()}
	l.setPlan(want.End(last))
	l.silence()
	require.NotEqual(t, id, l.says("backup.create night file:./ every=7200 keep=-"))
	require.Equal(t, last, l.plan("night").Last, "a changed plan remembers its last good backup")

	l.says("backup.cancel night")
	require.Equal(t, "[]", l.says("backup.plans"))
	l.refuses("backup.create ../x file:./ every=- keep=-", "no name for a plan")
	l.refuses("backup.create x file:///etc every=- keep=-", "backup.dir")
}

func TestOnlyFinishedSinglePlansAreForgotten(t *testing.T) {
	l := newLeader(t, 0)
	old, recent := plan.Result{UnixSec: l.now.Add(-8 * 24 * time.Hour).Unix()}, plan.Result{UnixSec: l.now.Add(-6 * 24 * time.Hour).Unix()}
	for _, p := range []plan.Plan{{Name: "old", Last: old}, {Name: "recent", Last: recent}, {Name: "monthly", Every: 30 * 86400, Last: old}, {Name: "running", Run: "x"}} {
		l.setPlan(p)
	}
	l.says("backup.create new file:./ every=- keep=-")
	require.Equal(t, []string{"monthly", "new", "recent", "running"}, slices.Sorted(maps.Keys(l.state.Plans())))
}

func TestAmountsDoNotWrap(t *testing.T) {
	l := newLeader(t, 2)
	id := l.save(backup.Manifest{Plan: "p", Tables: savedTable("a", 1)})
	l.refuses("backup.restore file:./ "+id+" a b until=- replicas=4294967297", "replicas=N")
	l.refuses("backup.create x file:./ every=9223372036854775807 keep=-", "every=N")
	l.refuses("backup.create x file:./ - keep=-", "every=N")
}

func TestDamagedBackupIsListedBesideOthers(t *testing.T) {
	l := newLeader(t, 0)
	bad, good := l.save(backup.Manifest{Plan: "a"}), l.save(backup.Manifest{Plan: "b"})
	require.NoError(t, filepath.WalkDir(l.o.Stores.Dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(path, bad) {
			return os.Truncate(path, 10)
		}
		return err
	}))
	list := fromJSON[[]plan.Summary](t, l.says("backup.list file:./"))
	require.Len(t, list, 2)
	require.Equal(t, []string{bad, good, ""}, []string{list[0].ID, list[1].ID, list[1].Trouble})
	require.Contains(t, list[0].Trouble, "damaged")
}

func TestNameOfAnOldPlanCanBeUsedAgain(t *testing.T) {
	l := newLeader(t, 0)
	l.setPlan(plan.Plan{Name: "p", Last: plan.Result{UnixSec: l.now.Add(-2 * oldPlan).Unix()}})
	id := l.says("backup.create p file:./ every=- keep=-")
	require.Equal(t, id, l.plan("p").Run)
}

// The scheduler would take a second backup with the same id for the one that it has finished.
func TestBackupsWithinOneSecondHaveDifferentIDs(t *testing.T) {
	l := newLeader(t, 0)
	first := l.says("backup.create p file:./ every=- keep=-")
	l.setPlan(l.plan("p").End(plan.Result{ID: first, UnixSec: l.now.Unix()}))
	require.Greater(t, l.says("backup.create p file:./ every=- keep=-"), first)
}

// putFile writes a file below backup.dir.
func (l *leader) putFile(name, text string) {
	path := filepath.Join(l.o.Stores.Dir, name)
	require.NoError(l.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(l.t, os.WriteFile(path, []byte(text), 0o600))
}

// The scheduler and the replica servers tell backups apart by their ids alone.
func TestPlanThatIsMadeAgainAtOnceHasANewID(t *testing.T) {
	l, last := newLeader(t, 0), ""
	for _, finished := range []bool{false, true, false, false} {
		id := l.says("backup.create p file:./ every=- keep=-")
		require.Greater(t, id, last)
		if last = id; finished {
			l.setPlan(l.plan("p").End(plan.Result{ID: id, UnixSec: l.now.Unix()}))
		}
		l.says("backup.cancel p")
	}
	l.now = l.now.Add(-time.Hour)
	require.Equal(t, plan.Stamp(l.now)+"-p", l.says("backup.create p file:./ every=- keep=-"), "a clock that was ahead has no lasting effect")
}

func TestUnreadablePlanRaisesAnAlertAndCanBeCancelled(t *testing.T) {
	l := newLeader(t, 0)
	l.must(&catalog.ChangePlan{Name: "p", Now: "{"})
	require.Equal(t, map[string]int{"good": 0, "failed": 1, "overdue": 0}, collector{l.Service}.plans(l.state))
	l.refuses("backup.create p file:./ every=- keep=-", "plan of backups")
	l.says("backup.cancel p")
	require.Equal(t, "[]", l.says("backup.plans"))
}

func TestOfTwoPlansWithOneNameTheFirstStays(t *testing.T) {
	l := newLeader(t, 0)
	l.beforeNextProposal(func() { l.says("backup.create p file:./ every=- keep=1") })
	_, err := l.run("backup.create", "p", here, "every=-", "keep=2")
	require.ErrorContains(t, err, "changed meanwhile")
	require.Equal(t, 1, l.plan("p").Keep)
}

func TestBoundsOfAPlan(t *testing.T) {
	for _, tc := range []struct{ good, bad, why string }{
		{"every=60 keep=-", "every=59 keep=-", "too often"},
		{"every=2147483647 keep=-", "every=2147483648 keep=-", "every=N"},
		{"every=- keep=1", "every=- keep=0", "keep=N"},
		{"every=90 keep=70", "keep=70 every=90", "every=N"},
	} {
		l := newLeader(t, 0)
		l.refuses("backup.create p file:./ "+tc.bad, tc.why)
		l.says("backup.create p file:./ " + tc.good)
	}
}

// The operator hears of a directory that is not shared at once, and not from an alert at night.
func TestPlanNeedsAStoreThatTheNodesSee(t *testing.T) {
	l := newLeader(t, 1)
	l.answer = func(_, _ string, _, result frame.Message) error {
		result.(*arion.BackupResponse).Err = base.ErrorCodeOf(code.ObjectNotFound)
		return nil
	}
	l.refuses("backup.create p file:./ every=- keep=-", address(1)+" do not share")
}
