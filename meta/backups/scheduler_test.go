package backups

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
	"github.com/arionkv/arion/meta/track"
)

// group is a catalog without others.
type group struct {
	mu    sync.Mutex
	state *catalog.State
	index uint64
	fail  int // proposals that are lost

	changed notify.Signal
}

func (g *group) Changed() <-chan struct{} { return g.changed.Wait() }

func (g *group) IsLeader() bool { return true }

func (g *group) State() *catalog.State {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state
}

func (g *group) Propose(_ context.Context, c catalog.Command) (r catalog.Result, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.fail > 0 {
		g.fail--
		return r, errors.New("lost on its way")
	}
	g.index++
	g.state, r = g.state.Apply(g.index, c)
	g.changed.Fire()
	return r, nil
}

func (g *group) plan(t *testing.T, name string) plan.Plan {
	p, err := plan.Parse(g.State().Plans()[name])
	require.NoError(t, err)
	return p
}

type bench struct {
	*group
	at store.Store
}

func start(t *testing.T, now func() time.Time, plans ...plan.Plan) *bench {
	g := &group{state: catalog.New()}
	stores := store.Options{Dir: t.TempDir()}
	at, err := stores.Open("file:x")
	require.NoError(t, err)
	for _, p := range plans {
		_, err := g.Propose(t.Context(), &catalog.ChangePlan{Name: p.Name, Now: p.Text()})
		require.NoError(t, err)
	}
	log := logrus.New()
	log.SetOutput(io.Discard)
	k := New(Options{Group: g, Tracker: track.New(time.Second, now), Stores: stores, Cluster: "test", Log: logrus.NewEntry(log), Now: now})
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() { k.Run(ctx) })
	t.Cleanup(func() { cancel(); done.Wait() })
	return &bench{g, at}
}

func (b *bench) ended(t *testing.T, name string) plan.Plan {
	t.Helper()
	require.Eventually(t, func() bool {
		p := b.plan(t, name)
		return p.Run == "" && p.Last.ID != ""
	}, 20*time.Second, 10*time.Millisecond)
	return b.plan(t, name)
}

var noon = time.Date(2026, 12, 17, 12, 0, 0, 0, time.UTC)

// TestSameSecond: plans that are due together make a backup each.
func TestSameSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		due := plan.Plan{To: "file:x", Every: 86400, First: noon.Unix() - 2*86400 - 60, Next: noon.Unix() - 60}
		a, b := due, due
		a.Name, b.Name = "a", "b"
		g := start(t, func() time.Time { return noon }, a, b)
		require.Equal(t, noon.Unix()+86400-60, g.ended(t, "a").Next, "it stays at its time of day")
		g.ended(t, "b")
		ids, err := backup.IDs(t.Context(), g.at)
		require.NoError(t, err)
		require.Equal(t, []string{"20261217-120000-a", "20261217-120000-b"}, ids)
	})
}

func TestBackupStartsAtOnceUnlessItsIDIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := start(t, func() time.Time { return noon })
		for name, began := range map[string]time.Time{"now": noon, "ahead": noon.Add(time.Second)} {
			synctest.Wait()
			p := plan.Plan{Name: name, To: "file:x"}.Begin(began)
			_, err := g.Propose(t.Context(), &catalog.ChangePlan{Name: name, Now: p.Text()})
			require.NoError(t, err)
			synctest.Wait()
			require.Equal(t, name == "now", g.plan(t, name).Run == "", name)
			require.Empty(t, g.ended(t, name).Last.Error)
		}
	})
}

// TestLostEnd: a plan whose end could not be written down goes on.
func TestLostEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := plan.Plan{Name: "a", To: "file:x"}.Begin(noon)
		g := start(t, func() time.Time { return noon }, p)
		g.mu.Lock()
		g.fail = 2
		g.mu.Unlock()
		last := g.ended(t, "a").Last
		require.Empty(t, last.Error)
		require.Equal(t, noon.Unix(), last.Whole)
	})
}

// TestFailedBackup: the next one does not wait for the next night.
func TestFailedBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := plan.Plan{Name: "a", To: "file:x", Tables: []string{"nosuch"}, Every: 86400, First: noon.Unix()}.Begin(noon)
		g := start(t, func() time.Time { return noon }, p)
		p = g.ended(t, "a")
		require.Contains(t, p.Last.Error, "nosuch")
		require.Equal(t, []string{"nosuch"}, p.Last.Missing)
		require.Equal(t, noon.Add(10*time.Minute).Unix(), p.Next)
		require.Zero(t, p.Last.Whole)
	})
}

type deadNodes struct{}

func (deadNodes) Call(context.Context, string, string, frame.Message, frame.Message) error {
	return errors.New("connection refused")
}

func TestDeadNodeFailsNoBackup(t *testing.T) {
	at, err := store.Options{Dir: t.TempDir()}.Open("file:x")
	require.NoError(t, err)
	require.NoError(t, New(Options{Caller: deadNodes{}, Log: obs.Discard()}).probe(t.Context(), at, "file:x", "node"))
}

// deposable is a group whose leadership the test takes away.
type deposable struct {
	*group
	follows atomic.Bool
}

func (g *deposable) IsLeader() bool { return !g.follows.Load() }

func TestNextLeaderMakesTheBackupUnderTheSameID(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		g := &deposable{group: n.group}
		n.scheduler.o.Group = g
		p := n.runSlowly(plan.Plan{})
		progress, _ := n.scheduler.Progress(p)
		require.Equal(t, []int{2, 0}, []int{progress.Shards, progress.Finished}, "both tables count from the start")

		g.follows.Store(true)
		time.Sleep(time.Minute)
		require.Empty(t, n.ids())
		require.Equal(t, p, n.plan(t, "p"), "giving up is no failure")

		g.follows.Store(false)
		require.Empty(t, n.ended(t, "p").Last.Error)
		require.Equal(t, []string{p.Run}, n.ids())
		_, begun := n.scheduler.Progress(plan.Plan{Name: "p", Run: "next"})
		require.False(t, begun, "the finished backup is not taken for the next one")
	})
}

func TestOnlyPlansThatAreDueBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		daily := func(name string, in int64, paused bool) plan.Plan {
			return plan.Plan{Name: name, To: "file:x", Every: 86400, First: noon.Unix() + in, Next: noon.Unix() + in, Paused: paused}
		}
		g := start(t, func() time.Time { return noon }, daily("due", 0, false), daily("soon", 1, false), daily("paused", 0, true), plan.Plan{Name: "once", To: "file:x"})
		_, err := g.Propose(t.Context(), &catalog.ChangePlan{Name: "unreadable", Now: "{"})
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		ids, err := backup.IDs(t.Context(), g.at)
		require.NoError(t, err)
		require.Equal(t, []string{"20261217-120000-due"}, ids)
	})
}

// Alerts go by the time of the last good backup.
func TestFailureKeepsTheTimeOfTheLastGoodBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := plan.Plan{Name: "a", To: "file:///elsewhere", Last: plan.Result{Whole: 77}}.Begin(noon)
		last := start(t, func() time.Time { return noon }, p).ended(t, "a").Last
		require.NotEmpty(t, last.Error)
		require.EqualValues(t, 77, last.Whole)
	})
}

// unanswered commits each proposal and loses its answer.
type unanswered struct{ *group }

func (g unanswered) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	_, _ = g.group.Propose(ctx, c)
	return catalog.Result{}, context.DeadlineExceeded
}

// Without answers, the scheduler has to read from the catalog what it has done. It must neither begin
// a backup twice nor skip the deletion of old ones.
func TestPlanRunsThoughNoProposalIsAnswered(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		began := time.Now()
		n.scheduler.o.Group = unanswered{n.group}
		p := n.runSlowly(plan.Plan{Every: 100, First: began.Unix(), Keep: 2})
		time.Sleep(200 * time.Second)
		require.Equal(t, []string{p.ID(began.Add(100 * time.Second)), p.ID(began.Add(200 * time.Second))}, n.ids())
	})
}

// The plan may have been cancelled and made again just as its backup ended.
func TestResultIsNotWrittenIntoAnotherRun(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		p := plan.Plan{Name: "p"}.Begin(noon)
		n.must(&catalog.ChangePlan{Name: "p", Now: p.Text()})
		n.scheduler.finish(t.Context(), "p", plan.Result{ID: p.ID(noon.Add(-time.Hour))})
		require.Equal(t, p, n.plan(t, "p"))
	})
}

// While backups fail, the old ones are all there is.
func TestFailedBackupRetiresNothing(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		for range 2 {
			_, _, err := n.backUp(t.Context())
			require.NoError(t, err)
		}
		time.Sleep(time.Second)
		n.apart = "n2"
		n.runSlowly(plan.Plan{Keep: 1})
		require.NotEmpty(t, n.plan(t, "p").Last.Error)
		require.Len(t, n.ids(), 2)
	})
}
