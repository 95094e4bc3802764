package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
)

const (
	// raiseInterval is the pause between two attempts to raise the release level.
	raiseInterval = 250 * time.Millisecond
	// idleInterval is how often the task shows that it has not hung while there is nothing to raise.
	idleInterval = time.Minute
)

// KeepMinimumLevel raises the cluster's release level to release.Minimum whenever this server leads a cluster that
// is below it, until ctx is done. The catalog accepts few other commands before then; see
// catalog.AllowedBelowMinimum. A silent server counts as dead once this server has led for suspectAfter. While the
// raise is blocked, task is overdue, so that doctor reports the obstacle.
func (s *Service) KeepMinimumLevel(ctx context.Context, suspectAfter time.Duration, task *tasks.Task) {
	var ledTerm uint64
	var ledSince time.Time
	for ctx.Err() == nil {
		changed := s.Group.Changed()
		pause := idleInterval
		obstacle := ""
		if state := s.Group.State(); s.Group.IsLeader() && state.Settings.ReleaseLevel < release.Minimum {
			if _, term := s.Group.Leader(); term != ledTerm {
				ledTerm, ledSince = term, time.Now()
			}
			obstacle = s.RaiseToMinimum(ctx, state, time.Since(ledSince) >= suspectAfter)
			changed, pause = nil, raiseInterval // a rejected command is a change too
		}
		if obstacle != "" && obstacle != s.RaiseObstacle() {
			s.Log.Warn(obstacle)
		}
		s.obstacle.Store(obstacle)
		if obstacle == "" {
			task.Idle()
		} else {
			task.Expect(0)
			task.Report(errors.New(obstacle))
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
	}
}

// RaiseObstacle names the servers that keep the cluster below release.Minimum, and says how to proceed. It returns
// "" if no such server is known.
func (s *Service) RaiseObstacle() string {
	obstacle, _ := s.obstacle.Load().(string)
	return obstacle
}

// RaiseToMinimum makes one attempt to raise the release level to release.Minimum, and returns the obstacle if only an
// operator can remove it. Until settled is true, a silent server may only be starting, so the raise waits for it.
func (s *Service) RaiseToMinimum(ctx context.Context, state *catalog.State, settled bool) (obstacle string) {
	dead := map[int64]int64{}
	for _, n := range s.Servers(state) {
		if !n.Alive && n.ReleaseLevel < release.Minimum {
			dead[n.ID] = n.Position.Life
		}
	}
	var c catalog.Command = &catalog.RaiseRelease{Level: release.Minimum}
	if len(dead) > 0 {
		c = &catalog.RaiseReleaseWithout{Level: release.Minimum, Dead: dead}
	}
	var behind []string
	ignores := len(dead) > 0
	for _, b := range s.Builds(ctx, state) {
		if b.Answers && b.Level < release.Minimum {
			behind = append(behind, fmt.Sprintf("%s server %s runs an older build (%s): restart it with this release",
				b.Role, b.Address, b.Version))
		}
		ignores = ignores || (b.Role == "meta" && !b.Answers)
	}
	switch {
	case !settled && (ignores || len(behind) > 0):
	case len(behind) > 0:
		return fmt.Sprintf("the cluster accepts no changes until its release level is raised from %d to %d: %s",
			state.Settings.ReleaseLevel, release.Minimum, strings.Join(behind, "; "))
	case s.apply(ctx, c) == nil: // a failure is retried
		s.Log.WithField("from", state.Settings.ReleaseLevel).WithField("to", release.Minimum).
			Info("raised the release level to the lowest that this build runs")
	}
	return ""
}
