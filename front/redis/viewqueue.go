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

// Concurrent jobs (scripts and commands such as RENAME) on the same keys would keep invalidating each other's
// reads, so they wait in a queue. The first job in the queue runs all queued jobs on the same local copies of
// the keys, and commits their changes in one write. If another writer has changed a key in the meantime, the
// first job retries with the keys locked, so that all writers take turns.
const (
	// A group of jobs is closed after groupTime or groupReplyBytes, so that its first jobs are not delayed for
	// too long.
	groupTime       = 50 * time.Millisecond
	groupReplyBytes = 1 << 20

	errContended   replyError = "ERR other commands keep changing the keys; nothing was applied"
	errScriptsBusy replyError = "ERR too many scripts are waiting, or too many commands are queued on these keys; " +
		"nothing was applied"
)

// jobDeadline returns the deadline for a job that arrives now. The job may wait in queues and be retried
// until then.
func (f *Front) jobDeadline() time.Time { return time.Now().Add(2 * f.o.Router.TxnTimeout()) }

// jobQueues holds all of a server's job queues, and the interpreters that run their scripts.
type jobQueues struct {
	interpreters interpreters
	queues[*waitingJob]
}

type waitingJob struct {
	*job
	deadline time.Time
}

// queueName returns the name of the queue for j. Jobs with the same name can share views. A group reads and
// writes with the identity of its first job, so its jobs must belong to the same user, and each must have
// read and write rights on all of the keys.
func (j *job) queueName() string {
	s := j.s
	parts, err := s.guard.Parts(s.who, acl.Read|acl.Write, j.table.Name)
	if err != nil || len(j.keys) == 0 || slices.ContainsFunc(j.keys, func(key []byte) bool { return !parts.Has(key) }) {
		return fmt.Sprint(s.id)
	}
	return fmt.Sprintf("%s %d %q %q", s.database, s.pinned, s.guard.Name(s.who), j.keys)
}

// run queues j and blocks until it has an outcome.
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

// runGroup runs head, the first job in a queue, together with some of the jobs after it. It returns the
// number of jobs that now have an outcome.
func (q *jobQueues) runGroup(jobs *queue[*waitingJob], head *waitingJob) (done int) {
	s := head.s
	if time.Now().After(head.deadline) {
		head.err = errScriptsBusy
		return 1
	}
	var group []*waitingJob // the jobs that the last call of plan ran or failed
	most := math.MaxInt     // maximum number of jobs in the group
	plan := func(locked bool) (views, error) {
		s.batch.clear()
		group = jobs.waiting() // collected before the read, so that no job sees data from before it arrived
		group = group[:min(most, len(group))]
		vs, err := head.readViews(locked)
		if err == nil {
			group, err = q.runInTurn(vs, group)
		}
		s.combined = combinedRequestsOf(group)
		return vs, err
	}
	defer func() { s.combined = nil }()
	err := s.commit(plan)
	for errors.Is(err, errConflict) || (errors.Is(err, errWithdrawn) && len(s.combined) > 0) ||
		(len(group) > 1 && (isLimit(err) || errors.Is(err, errKeyTooLarge))) {
		switch {
		case errors.Is(err, errWithdrawn):
			withdraw(group)
			most = len(group) // admit no new jobs: a server with a wrong clock could add a rejected request to every attempt
			err = s.commit(plan)
		case !errors.Is(err, errConflict): // the head job alone may fit within the limit
			most = 1
			err = s.commit(plan)
		case time.Now().After(head.deadline) || s.stopped.Load():
			group, err = group[:1], errContended
		default:
			ctx, cancel := context.WithDeadline(context.Background(), head.deadline)
			err = s.commitLocked(ctx, head.keys, plan)
			cancel()
		}
	}
	for _, j := range group {
		if err != nil {
			j.err = err
		}
	}
	return len(group)
}

// runInTurn calls runJobs, first waiting for an interpreter if any job in the group runs a script.
func (q *jobQueues) runInTurn(vs views, group []*waitingJob) ([]*waitingJob, error) {
	if !slices.ContainsFunc(group, func(j *waitingJob) bool { return j.scripted }) {
		return runJobs(vs, group), nil
	}
	if !q.interpreters.run(group[0].table.ID, group[0].deadline, func() { group = runJobs(vs, group) }) {
		return group[:1], errScriptsBusy
	}
	return group, nil
}

// runJobs runs jobs from the start of group for as long as their changes fit in a write that every table
// accepts. It returns the jobs that it ran. The first job always runs, whatever its size.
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
