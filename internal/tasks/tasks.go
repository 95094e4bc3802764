// Package tasks tracks the health of a server's recurring background tasks, so that none of them fails
// unnoticed.
//
// A task may have a deadline for its next success, and is overdue once that deadline has passed. A failure
// sets a deadline, and so does every success of a task that must run regularly. The package does not run any
// tasks itself.
package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxErrorLength limits the length of a stored error message, which may combine the errors of many files.
const maxErrorLength = 1000

// Board holds the tasks of one server. It is safe for concurrent use. The zero value is ready for use, and a
// nil Board records nothing.
type Board struct {
	mu    sync.Mutex
	tasks map[id]*Task
}

type id struct {
	kind    *Kind
	subject string
}

// Task tracks one kind of work on one subject. It is safe for concurrent use, and a nil Task records nothing.
type Task struct {
	id

	mu                sync.Mutex
	deadline          time.Time // zero while no success is expected
	succeeded, failed time.Time
	lastError         string
}

// Task returns the task with the given kind and subject, such as "shard 2.7", creating it if necessary. The
// subject is empty for server-wide work.
func (b *Board) Task(kind *Kind, subject string) *Task {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tasks == nil {
		b.tasks = map[id]*Task{}
	}
	key := id{kind, subject}
	if b.tasks[key] == nil {
		b.tasks[key] = &Task{id: key, deadline: kind.nextDeadline()}
	}
	return b.tasks[key]
}

// Report records the result of an attempt. A cancelled attempt is neither a success nor a failure.
func (t *Task) Report(err error) {
	if t == nil || errors.Is(err, context.Canceled) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		t.succeeded, t.deadline = time.Now(), t.kind.nextDeadline()
		return
	}
	t.failed, t.lastError = time.Now(), fmt.Sprintf("%.*s", maxErrorLength, err)
	t.expectLocked(t.kind.grace)
}

// Expect records that work is due and must succeed within the given time. It never postpones an existing
// deadline.
func (t *Task) Expect(within time.Duration) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expectLocked(within)
}

func (t *Task) expectLocked(within time.Duration) {
	deadline := time.Now().Add(within)
	if t.deadline.IsZero() || deadline.Before(t.deadline) {
		t.deadline = deadline
	}
}

// Idle records that no work is due, for example because a request that kept failing was withdrawn.
func (t *Task) Idle() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deadline = t.kind.nextDeadline()
}

// Set manages tasks whose subjects change over time. In each round, the owner calls Task for every current
// task and then calls Prune. A Set is not safe for concurrent use.
type Set struct {
	board  *Board
	wanted map[id]bool // true if requested since the last Prune
}

// NewSet returns an empty Set whose tasks are registered on b.
func NewSet(b *Board) *Set { return &Set{board: b, wanted: map[id]bool{}} }

// Task is like Board.Task, but also adds the task to the set and protects it from the next Prune.
func (s *Set) Task(kind *Kind, subject string) *Task {
	if s.board != nil {
		s.wanted[id{kind, subject}] = true
	}
	return s.board.Task(kind, subject)
}

// Prune removes the tasks that have not been requested since the previous Prune. Later reports to a removed
// task have no effect.
func (s *Set) Prune() {
	for key, wanted := range s.wanted {
		if wanted {
			s.wanted[key] = false
			continue
		}
		delete(s.wanted, key)
		s.board.mu.Lock()
		delete(s.board.tasks, key)
		s.board.mu.Unlock()
	}
}

// Status describes a task. Tools decode its JSON form as an ops.OverdueTask.
type Status struct {
	Task        string    `json:"task"`
	Subject     string    `json:"subject,omitempty"`
	LastSuccess time.Time `json:"last_success,omitzero"`
	LastFailure time.Time `json:"last_failure,omitzero"`
	LastError   string    `json:"last_error,omitempty"`
	Overdue     bool      `json:"overdue"`
	// Effect and Advice are set if the task is overdue, so that an older tool can explain the tasks of a newer
	// server.
	Effect string `json:"effect,omitempty"`
	Advice string `json:"advice,omitempty"`
}

// Status returns the status of all tasks, sorted by name and subject.
func (b *Board) Status() []Status {
	b.mu.Lock()
	tasks := slices.Collect(maps.Values(b.tasks))
	b.mu.Unlock()
	all := make([]Status, len(tasks))
	for i, t := range tasks {
		all[i] = t.status()
	}
	slices.SortFunc(all, func(x, y Status) int {
		return cmp.Or(cmp.Compare(x.Task, y.Task), cmp.Compare(x.Subject, y.Subject))
	})
	return all
}

// Overdue is like Status, but returns only the overdue tasks.
func (b *Board) Overdue() []Status {
	return slices.DeleteFunc(b.Status(), func(s Status) bool { return !s.Overdue })
}

func (t *Task) status() Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Status{
		Task: t.kind.name, Subject: t.subject,
		LastSuccess: t.succeeded.UTC(), LastFailure: t.failed.UTC(), LastError: t.lastError,
		Overdue: !t.deadline.IsZero() && !time.Now().Before(t.deadline),
	}
	if s.Overdue {
		s.Effect, s.Advice = t.kind.effect, t.kind.advice
	}
	return s
}
