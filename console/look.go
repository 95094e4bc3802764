package console

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

const (
	// lookEvery is how old a look may be that is shown: all open pages share one.
	lookEvery = 2 * time.Second
	// lookFade is how old the look before may be. What was counted since says little of now.
	lookFade = 30 * time.Second
	// lookTimeout bounds a look at a cluster in trouble.
	lookTimeout = 10 * time.Second
)

// looks caches a visitor's two most recent surveys ("looks") of the cluster. Two are needed because
// rates are computed from the difference between counters. Surveys are triggered by requests only,
// so a console that nobody has open causes no load.
type looks struct {
	turn chan struct{} // of capacity 1: held by who asks the servers

	mu          sync.Mutex
	before, now *ops.Cluster
}

// last gives the newest look if it is no older than age.
func (l *looks) last(age time.Duration) (before, now *ops.Cluster) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now == nil || time.Since(l.now.At) > age {
		return nil, nil
	}
	return l.before, l.now
}

// take returns the previous and the current survey, running a new one if the latest is older than
// lookEvery. Only one runs at a time. Concurrent callers get the cached pair if it is younger than
// lookFade, and wait otherwise. Without a recent predecessor, before is empty and rates are
// unknown. The results are shared and must not be modified.
func (l *looks) take(ctx context.Context, a *admin.Admin) (before, now *ops.Cluster) {
	if before, now := l.last(lookEvery); now != nil {
		return before, now
	}
	select {
	case l.turn <- struct{}{}:
	default: // somebody looks: a page that has something to show shows that
		if before, now := l.last(lookFade); now != nil {
			return before, now
		}
		l.turn <- struct{}{}
	}
	defer func() { <-l.turn }()
	if before, now := l.last(lookEvery); now != nil {
		return before, now
	}
	// The answer is for others, too: it does not end with the one who asked.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookTimeout)
	defer cancel()
	now = a.Overview(ctx)
	_, before = l.last(lookFade)
	if before == nil {
		before = &ops.Cluster{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.before, l.now = before, now
	return before, now
}
