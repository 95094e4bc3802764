package redis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/auth/acl"
)

// Jobs on the same keys would undo each other's attempts. So they wait in a queue, whose head runs all that have
// arrived on the same views, and commits them with one write. If others have changed a key meanwhile, it tries
// again with locks, for which all writers of the keys take turns.
const (
	// groupTime and groupReplyBytes end a group, so that its first jobs are not kept waiting.
	groupTime       = 50 * time.Millisecond
	groupReplyBytes = 1 << 20

	errContended   replyError = "ERR other commands keep changing the keys; nothing was applied"
	errScriptsBusy replyError = "ERR too many scripts are waiting, or too many commands are queued on these keys; " +
		"nothing was applied"
)

// jobDeadline returns until when a job that arrives now waits in queues and is tried again.
func (f *Front) jobDeadline() time.Time { return time.Now().Add(2 * f.o.Router.Patience()) }

// jobQueues are the queues of a server.
type jobQueues struct {
	interpreters interpreters
	queues[*waitingJob]
}

type waitingJob struct {
	*job
	deadline time.Time
}

// queueName is the same for jobs that may share views. A group reads and writes in the name of its head, so they
// must be of one user, and have all the rights that it may use.
func (j *job) queueName() string {
	s := j.s
	parts, err := s.guard.Parts(s.who, acl.Read|acl.Write, j.table.Name)
	if err != nil || len(j.keys) == 0 || slices.ContainsFunc(j.keys, func(key []byte) bool { return !parts.Has(key) }) {
		return fmt.Sprint(s.id)
	}
	return fmt.Sprintf("%s %d %q %q", s.database, s.pinned, s.guard.Name(s.who), j.keys)
}

// run returns once j has its outcome.
func (q *jobQueues) run(j *job) {
	defer j.noteEndedScripts()
	self := &waitingJob{j, j.s.front.jobDeadline()}
	err := q.serve(self, []queueName{{class: j.queueName()}}, func(jobs *queue[*waitingJob]) int {
		return q.runGroup(jobs, self)
	})
	if err != nil {
		j.err = err
	}
}

// runGroup gives an outcome to the head of a queue and to some of the jobs behind it, and returns their number.
func (q *jobQueues) runGroup(jobs *queue[*waitingJob], head *waitingJob) (done int) {
	s := head.s
	if time.Now().After(head.deadline) {
		head.err = errScriptsBusy
		return 1
	}
	var group []*waitingJob // those that the last plan has run, or has failed
	most := math.MaxInt     // of the jobs in a group
	plan := func(locked bool) (views, error) {
		s.batch.clear()
		group = jobs.waiting() // before the read, which must not be older than any of them
		group = group[:min(most, len(group))]
		vs, err := head.readViews(locked)
		if err == nil {
			group, err = q.runInTurn(vs, group)
		}
		s.riders = ridersOf(group)
		return vs, err
	}
	defer func() { s.riders = nil }()
	err := s.commit(plan)
	for errors.Is(err, errConflict) || errors.Is(err, errWithdrawn) && len(s.riders) > 0 || len(group) > 1 && (isLimit(err) || errors.Is(err, errKeyTooLarge)) {
		switch {
		case errors.Is(err, errWithdrawn):
			withdraw(group)
			most = len(group) // a server with a wrong clock could send a new rider that is refused for each attempt
			err = s.commit(plan)
		case !errors.Is(err, errConflict): // the head alone may be within the limit
			most = 1
			err = s.commit(plan)
		case time.Now().After(head.deadline) || s.stopped.Load():
			group, err = group[:1], errContended
		case s.front.o.Router.Transacts():
			ctx, cancel := context.WithDeadline(context.Background(), head.deadline)
			err = s.commitLocked(ctx, head.keys, plan)
			cancel()
		default:
			err = s.commit(plan)
		}
	}
	for _, j := range group {
		if err != nil {
			j.err = err
		}
	}
	return len(group)
}

// runInTurn is runJobs with an interpreter, if the group needs one.
func (q *jobQueues) runInTurn(vs views, group []*waitingJob) ([]*waitingJob, error) {
	if !slices.ContainsFunc(group, func(j *waitingJob) bool { return j.scripted }) {
		return runJobs(vs, group), nil
	}
	if !q.interpreters.run(group[0].table.ID, group[0].deadline, func() { group = runJobs(vs, group) }) {
		return group[:1], errScriptsBusy
	}
	return group, nil
}

// runJobs runs the first jobs of a group for as long as they fit into a write that every table takes, and returns
// those. The first may be of any size.
func runJobs(vs views, group []*waitingJob) []*waitingJob {
	began, replyBytes, work, done := time.Now(), 0, 0, 0
	for _, j := range group {
		restore := vs.save()
		replyBytes += j.run(vs)
		if work += vs.work(); done > 0 && (vs.opBytes() > maxJoined || work > maxViewWork) {
			restore()
			break
		}
		if done++; vs.opBytes() > maxJoined || replyBytes > groupReplyBytes || time.Since(began) > groupTime {
			break
		}
	}
	return group[:done]
}
