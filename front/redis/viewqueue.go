package redis

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/replica/route"
)

// Jobs on the same key would undo each other's attempts. So they wait in a queue, whose head runs all that
// have arrived on one view, and commits them with one write. The heads of different servers take turns (turns.go).
const (
	// groupTime and groupReplyBytes end a group, so that its first jobs are not kept waiting.
	groupTime       = 50 * time.Millisecond
	groupReplyBytes = 1 << 20
	// jobPatience is for how long a job waits in queues and is tried again.
	jobPatience = 2 * route.Patience

	errContended   replyError = "ERR other commands keep changing the script's key; nothing was applied"
	errScriptsBusy replyError = "ERR too many scripts are waiting; nothing was applied"
)

// jobQueues are the queues of a server.
type jobQueues struct {
	// interpreters has a token for each script that runs. It bounds their memory and their threads.
	interpreters chan struct{}

	mu     sync.Mutex
	queues map[string][]*waitingJob // none is empty; a connection has at most one job
}

type waitingJob struct {
	*job
	deadline time.Time
	wake     chan bool // true if the job has become the head, false if it is done
}

func (q *jobQueues) init() {
	q.interpreters, q.queues = make(chan struct{}, min(max(runtime.GOMAXPROCS(0), 4), 16)), map[string][]*waitingJob{}
}

// queueName is the same for jobs that may share a view. A group reads and writes in the name of its head, so they
// must be of one user, and have all the rights that it may use.
func (j *job) queueName() string {
	s := j.s
	parts, err := s.guard.Parts(s.who, acl.Read|acl.Write, j.table.Name)
	if err != nil || !j.keyed || !parts.Has(j.key) {
		return fmt.Sprint(s.id)
	}
	return fmt.Sprintf("%s %s %s", s.database, s.guard.Name(s.who), j.key)
}

// run returns once j has its outcome.
func (q *jobQueues) run(j *job) {
	name, self := j.queueName(), &waitingJob{j, time.Now().Add(jobPatience), make(chan bool, 1)}
	q.mu.Lock()
	q.queues[name] = append(q.queues[name], self)
	head := len(q.queues[name]) == 1
	q.mu.Unlock()
	if !head && !<-self.wake {
		return
	}
	done := q.runGroup(name, self)
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.queues[name]
	for _, other := range queue[1:done] {
		other.wake <- false
	}
	if q.queues[name] = slices.Delete(queue, 0, done); done == len(queue) {
		delete(q.queues, name)
	} else {
		queue[0].wake <- true
	}
}

// runGroup gives an outcome to the head of a queue and to some of the jobs behind it, and returns their number.
func (q *jobQueues) runGroup(name string, head *waitingJob) (done int) {
	s := head.s
	if time.Now().After(head.deadline) {
		head.err = errScriptsBusy
		return 1
	}
	if head.writes && head.keyed {
		defer s.front.turns.take(head.table.ID, head.key)()
	}
	for {
		q.mu.Lock()
		group := slices.Clone(q.queues[name]) // before the read, which must not be older than any of them
		q.mu.Unlock()
		done, err := q.attempt(group)
		if errors.Is(err, errConflict) {
			if time.Now().Before(head.deadline) && !s.stopped.Load() {
				s.batch.clear()
				continue
			}
			done, err = 1, errContended
		}
		for _, j := range group[:done] {
			if err != nil {
				j.err = err
			}
		}
		return done
	}
}

// attempt runs the first jobs of a group, at least one, and commits them. The error concerns all of those.
func (q *jobQueues) attempt(group []*waitingJob) (done int, err error) {
	head := group[0]
	v, err := head.readView()
	if err != nil {
		return len(group), err
	}
	if !q.acquire(head.deadline) {
		return 1, errScriptsBusy
	}
	done = runJobs(v, group)
	<-q.interpreters
	return done, head.s.commit(v)
}

func (q *jobQueues) acquire(deadline time.Time) bool {
	select {
	case q.interpreters <- struct{}{}:
		return true
	case <-time.After(time.Until(deadline)):
		return false
	}
}

// runJobs runs jobs for as long as they fit into a write that every table takes. The first may be of any size.
func runJobs(v *view, group []*waitingJob) (done int) {
	began, replyBytes := time.Now(), 0
	for _, j := range group {
		restore := v.save()
		if replyBytes += j.run(v); done > 0 && len(v.ops) > maxJoined {
			restore()
			break
		}
		if done++; len(v.ops) > maxJoined || replyBytes > groupReplyBytes || time.Since(began) > groupTime {
			break
		}
	}
	return done
}
