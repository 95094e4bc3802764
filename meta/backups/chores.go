package backups

import (
	"context"
	"sync"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/internal/tasks"
)

// chores runs the background work that plans need between backups, while this server is the leader. There is
// one goroutine per plan and kind of work, so that a slow store or a long backup delays nothing else. Only
// Run uses it.
type chores struct {
	k       *Scheduler
	tasks   *tasks.Set
	running map[chore]context.CancelFunc
}

// chore is the key of one background goroutine.
type chore struct {
	kind      *tasks.Kind
	plan, url string
}

func newChores(k *Scheduler) *chores {
	return &chores{k: k, tasks: tasks.NewSet(k.o.Tasks), running: map[chore]context.CancelFunc{}}
}

// update starts the goroutines that the current plans need, and stops those that are no longer needed.
func (c *chores) update(ctx context.Context, work *sync.WaitGroup) {
	var plans []plan.Plan
	if c.k.o.Group.IsLeader() {
		plans = plansOf(c.k.o.Group.State())
	}
	wanted := map[chore]context.CancelFunc{}
	start := func(p plan.Plan, kind *tasks.Kind, run func(context.Context, string, *tasks.Task)) {
		id := chore{kind, p.Name, p.To}
		task := c.tasks.Task(kind, "plan "+p.Name+" to "+p.To)
		wanted[id] = c.running[id]
		if wanted[id] == nil {
			ctx, cancel := context.WithCancel(ctx)
			wanted[id] = cancel
			work.Go(func() { run(ctx, p.Name, task) })
		}
	}
	for _, p := range plans {
		if c.k.needsRetention(p) {
			r := &retention{k: c.k}
			start(p, tasks.Retention, r.retireBackups)
			start(p, tasks.BackupCleanup, r.collectGarbage)
		}
		if p.Every > 0 {
			start(p, tasks.ArchiveCheck, (&healer{k: c.k}).run)
		}
	}
	for id, cancel := range c.running {
		if wanted[id] == nil {
			cancel()
		}
	}
	c.running = wanted
	c.tasks.Prune()
}
