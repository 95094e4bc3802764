package group

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Status describes a group.
type Status struct {
	Name string `json:"name"`
	// Lag is how long ago the time is before which the group has committed all changes. It is a few seconds for a
	// group that keeps up, and grows while the group has no workers or copies the table.
	Lag time.Duration `json:"lag"`
	// Copying says that the group has not finished its copy of the table.
	Copying bool           `json:"copying,omitempty"`
	Workers []WorkerStatus `json:"workers,omitempty"`
	// Owner, unless it is empty, is the only user whose workers may join.
	Owner string `json:"owner,omitempty"`
	// Stalled says that a worker has changes waiting, and has committed none of them for a minute.
	Stalled bool `json:"stalled,omitempty"`
	// Lost says that the table no longer keeps changes that the group needs. Only a reset ends that.
	Lost bool `json:"lost,omitempty"`
	// FencedCommits counts the commits since the last reset that were refused because their share had moved.
	FencedCommits int `json:"fenced_commits,omitempty"`
	// LeftWith is the failure with which a worker has left, until any worker reports again.
	LeftWith string `json:"left_with,omitempty"`
}

// State returns the first of these words that applies: lost, failing, stalled, stopped, copying and running.
func (s *Status) State() string {
	switch {
	case s.Lost:
		return "lost"
	case len(s.Failures()) > 0:
		return "failing"
	case s.Stalled:
		return "stalled"
	case len(s.Workers) == 0:
		return "stopped"
	case s.Copying:
		return "copying"
	}
	return "running"
}

// WorkerStatus describes a worker whose lease runs.
type WorkerStatus struct {
	Name string `json:"name"`
	// Slots is the size of its share, of key.SlotCount.
	Slots int `json:"slots"`
	// Failure, unless it is empty, names the change that the worker keeps retrying, and the error.
	Failure string `json:"failure,omitempty"`
}

// Failures returns the failures of the workers, each with the worker's name.
func (s *Status) Failures() (all []string) {
	if s.LeftWith != "" {
		all = append(all, "a worker that has left: "+s.LeftWith)
	}
	for _, w := range s.Workers {
		if w.Failure != "" {
			all = append(all, w.Name+": "+w.Failure)
		}
	}
	return all
}

// Describe returns the stored groups that the caller may see, in the order of their names. oldest has the
// earliest positions that shards keep, as far as they are known.
func Describe(stored map[string][]byte, oldest []Range, env Env) (all []Status, _ error) {
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		s, err := load(stored[name])
		if err != nil {
			return nil, fmt.Errorf("group %s: %w", name, err)
		}
		mayRead := !env.Blind && (!env.Partial || s.admits(env.Caller))
		if !mayRead && !env.Manages {
			continue
		}
		s.expelLapsed("", env.NowMS)
		status := Status{
			Name: name, Lag: time.Duration(env.NowMS-min(env.NowMS, s.Ranges.UntilMS())) * time.Millisecond,
			Copying: slices.ContainsFunc(s.Ranges, func(r Range) bool { return r.Copying }),
			Owner:   s.Owner, Stalled: s.isStalled(env.NowMS), Lost: s.hasLost(oldest), FencedCommits: s.Fenced,
			LeftWith: shownFailure(s.LeftWith, mayRead),
		}
		for _, worker := range slices.Sorted(maps.Keys(s.Workers)) {
			failure := shownFailure(s.Workers[worker].Failure, mayRead)
			status.Workers = append(status.Workers, WorkerStatus{worker, s.Ranges.Of(worker).SlotCount(), failure})
		}
		all = append(all, status)
	}
	return all, nil
}

// shownFailure hides the keys in a failure from a user who may not read them.
func shownFailure(failure string, mayRead bool) string {
	if failure != "" && !mayRead {
		return "processing a change fails; the details are only shown to users who may read the table"
	}
	return failure
}
