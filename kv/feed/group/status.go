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
	// Lag is the age of the most recent time up to which the group has committed all changes. It is a few
	// seconds for a group that keeps up. It grows while the group has no workers or is copying the table.
	Lag time.Duration `json:"lag"`
	// Copying is true if the group has not finished its initial copy of the table.
	Copying bool           `json:"copying,omitempty"`
	Workers []WorkerStatus `json:"workers,omitempty"`
	// Owner, if not empty, is the only user whose workers may join.
	Owner string `json:"owner,omitempty"`
	// Stalled is true if a worker has pending changes and has not committed any of them for a minute.
	Stalled bool `json:"stalled,omitempty"`
	// Lost is true if the table no longer retains changes that the group needs. Only resetting the group clears
	// it.
	Lost bool `json:"lost,omitempty"`
	// FencedCommits is the number of commits since the last reset that were rejected because the worker's slots
	// had been reassigned.
	FencedCommits int `json:"fenced_commits,omitempty"`
	// LeftWith is the error that a worker reported when it left. It is cleared by the next request from any
	// worker.
	LeftWith string `json:"left_with,omitempty"`
}

// State returns the first of these states that applies: lost, failing, stalled, stopped, copying and running.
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

// WorkerStatus describes a worker whose lease has not expired.
type WorkerStatus struct {
	Name string `json:"name"`
	// Slots is the number of slots assigned to the worker, out of key.SlotCount.
	Slots int `json:"slots"`
	// Failure, if not empty, describes the change that the worker keeps retrying, and the error.
	Failure string `json:"failure,omitempty"`
}

// Failures returns the workers' failure messages, each prefixed with the worker's name.
func (s *Status) Failures() (all []string) {
	if s.LeftWith != "" {
		all = append(all, "a former worker: "+s.LeftWith)
	}
	for _, w := range s.Workers {
		if w.Failure != "" {
			all = append(all, w.Name+": "+w.Failure)
		}
	}
	return all
}

// Describe returns the status of the stored groups that the caller may see, sorted by name. oldest holds the
// oldest positions that the shards retain, where known.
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

// shownFailure replaces a failure message with a generic one if the user may not read the table, because the
// message contains keys.
func shownFailure(failure string, mayRead bool) string {
	if failure != "" && !mayRead {
		return "failed to process a change; the details are only shown to users who may read the table"
	}
	return failure
}
