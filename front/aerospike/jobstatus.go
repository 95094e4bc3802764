package aerospike

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
)

// Clients ask the nodes that they can reach how a job is doing. So that they hear of a node that has
// died with its share, each node says "done" only when it has heard that from all others of the plan.

// askShare is the command by which servers ask each other for the state of their share.
const askShare = "arion-job"

// The states of a share, the first three in the protocol's words. Any other text says why it has failed.
const (
	shareActive  = "active(ok)"
	shareDone    = "done(ok)"
	shareAborted = "done(user-aborted)"
	shareUnasked = "unasked" // the client has not sent the job there: it may want some nodes only
	shareLost    = "the server was restarted, or has forgotten the job"
	shareSilent  = "the server does not answer"
	// shareSuspended is the state of a share that will be resumed, on a server that is shutting down.
	shareSuspended = "suspended"
)

// unattended reports whether a state leaves a share to the next node of its succession.
func unattended(state string) bool {
	return state == shareLost || state == shareSilent || state == shareSuspended
}

// stateOf returns the state of a share that has ended with err: one of the constants above, or the text
// of a failure. errorOf is the reverse.
func stateOf(err error) string {
	if err == nil {
		return shareDone
	}
	return err.Error()
}

func errorOf(state string) error {
	if state == shareDone {
		return nil
	}
	return errors.New(state)
}

// state returns the state of the share on this node.
func (j *job) state() string {
	if err := j.done.Load(); err != nil {
		return stateOf(*err)
	}
	return shareActive
}

// tellShare answers askShare, about this node's own share or about that of the owner which it names.
func (s *session) tellShare(_ *view, q *question) string {
	id, _ := q.id()
	owner, err := strconv.ParseInt(q.keys["owner"], 10, 64)
	if err != nil {
		owner = s.front.o.NodeID
	}
	return s.front.shareState(planID{q.namespace(), id}, owner)
}

// shareState returns what this node knows of a share. Plans are kept only in memory, so a node that knows
// neither the job nor its plan may have restarted, and reports its share as lost.
func (f *Front) shareState(id planID, owner int64) string {
	if owner != f.o.NodeID {
		if j := f.jobs.latest(func(j *job) bool { return j.id == id && j.deputyOf == owner }); j != nil {
			return j.state()
		}
		return shareLost
	}
	switch j, lost := f.jobs.find(id.query); {
	case j != nil:
		return j.state()
	case !lost && f.plans.keep(id, "") != "":
		return shareUnasked
	}
	return shareLost
}

// stateAt returns the state of the share of nodes[0], according to the first of the nodes that attends
// to it. If none does, it returns that of the owner.
func (j *job) stateAt(nodes []int64) (state string) {
	for i, node := range nodes {
		there := j.stateOn(node, nodes[0])
		if !unattended(there) {
			return there
		}
		if i == 0 {
			state = there
		}
	}
	return state
}

// stateOn asks one node about the share of owner.
func (j *job) stateOn(node, owner int64) string {
	f := j.worker.front
	switch {
	case node == f.o.NodeID && owner == j.owner():
		return j.state()
	case node == f.o.NodeID:
		return f.shareState(j.id, owner)
	}
	if state, ok := f.askNode(node, fmt.Sprintf("%s:namespace=%s;id=%d;owner=%d", askShare, j.id.namespace, j.id.query, owner)); ok {
		return state
	}
	return shareSilent
}

// wholeState returns the state of the first share that is not done, and the address of its owner.
// Other nodes are asked only once the local share has ended, and not again about a share that is done.
// A share that nobody attends to counts as a failure.
func (j *job) wholeState() (state, address string) {
	f := j.worker.front
	state = j.state()
	if state != shareDone && !unattended(state) {
		return state, f.o.Address
	}
	for _, one := range j.plan {
		if _, known := j.finished.Load(one.NodeID); known || len(one.Slots) == 0 {
			continue
		}
		switch state := j.stateAt(j.plan.succession(one.NodeID)); state {
		case shareDone:
			j.finished.Store(one.NodeID, true)
		case shareSuspended:
			return shareActive, one.Address
		case shareUnasked:
		default:
			return state, one.Address
		}
	}
	return shareDone, ""
}

func incomplete(address, why string) string {
	return infoError(aerospike.ServerError,
		fmt.Sprintf("the job may have processed only some of the records on %s: %s", address, why))
}

func (s *session) mayKnow(j *job) bool {
	return j != nil && s.front.o.Gate.Knows(s.who, j.id.namespace) == nil
}

// showJob answers query-show. With an id it reports the state of the job across the cluster, and
// without one it lists the local shares. A job in a namespace that the caller may not see is
// reported as not found.
func (s *session) showJob(_ *view, q *question) string {
	id, ok := q.id()
	switch {
	case !ok && len(q.keys) > 0:
		return infoError(aerospike.Parameter, "'id' is not a valid job ID")
	case !ok:
		return s.listJobs()
	}
	j, lost := s.front.jobs.find(id)
	if j == nil { // a node without a share of its own remembers the job over a restart only as a deputy
		j = s.front.jobs.latest(func(j *job) bool { return j.id.query == id })
	}
	switch {
	case lost:
		return incomplete(s.front.o.Address, shareLost)
	case !s.mayKnow(j):
		return infoError(aerospike.NotFound, "job not found")
	}
	state, address := j.wholeState()
	if isFailure(state) {
		return incomplete(address, state)
	}
	return j.describe(state)
}

func isFailure(state string) bool {
	return state != shareActive && state != shareDone && state != shareAborted && state != shareSuspended
}

// listJobs tells of this node's shares.
func (s *session) listJobs() string {
	var texts []string
	for _, j := range s.front.jobs.list() {
		state := j.state()
		if isFailure(state) {
			state = "failed"
		}
		if j.deputyOf == 0 && s.mayKnow(j) {
			texts = append(texts, j.describe(state))
		}
	}
	return strings.Join(texts, ";")
}

// describe formats a job for query-show. The record counts and the times, in milliseconds, cover this node only.
// Progress is either 0 or 100.
func (j *job) describe(state string) string {
	progress := 0
	if state == shareDone {
		progress = 100
	}
	if state == shareDone && j.noModule && j.succeeded.Load() == 0 {
		state = "done(unknown-module)"
	}
	runTime, sinceDone := time.Since(j.began), time.Duration(0)
	if j.done.Load() != nil {
		runTime, sinceDone = j.endedAt.Sub(j.began), time.Since(j.endedAt)
	}
	text := fmt.Sprintf("trid=%d:ns=%s:set=%s:status=%s:job-progress=%d.00:recs-succeeded=%d:recs-failed=%d",
		j.id.query, j.id.namespace, j.set, state, progress, j.succeeded.Load(), j.failed.Load()+j.missed.Load())
	return fmt.Sprintf("%s:job-type=%s:rps=%d:run-time=%d:time-since-done=%d",
		text, j.kind, j.rate, runTime.Milliseconds(), sinceDone.Milliseconds())
}

// abortJob asks this node's share of a job to stop. It neither waits nor undoes any writes.
func (s *session) abortJob(_ *view, q *question) string {
	id, ok := q.id()
	if !ok {
		return infoError(aerospike.Parameter, "'id' is not a valid job ID")
	}
	if s.abort(func(j *job) bool { return j.id.query == id }) == 0 {
		return infoError(aerospike.NotFound, "id not active")
	}
	return "ok"
}

// abortAllJobs answers query-abort-all, for the jobs on sets that the caller may write.
func (s *session) abortAllJobs(_ *view, q *question) string {
	return fmt.Sprint("number-of-queries-killed:", s.abort(func(*job) bool { return true }))
}

// abort stops the running shares that match, and returns the number of their jobs. The share of another
// node is aborted only if this one takes it over.
func (s *session) abort(matches func(*job) bool) int {
	ids := map[planID]bool{}
	for _, j := range s.front.jobs.list() {
		if matches(j) && j.done.Load() == nil && s.front.o.Gate.AllowsSet(s.who, acl.Write, j.id.namespace, []byte(j.set)) == nil && !j.doneByOwner() {
			j.aborted.Store(true)
			j.worker.stopping.Store(true)
			ids[j.id] = true
		}
	}
	return len(ids)
}

// doneByOwner reports whether this node stands by for a share that its owner has already finished.
func (j *job) doneByOwner() bool {
	return j.deputyOf != 0 && j.stateOn(j.deputyOf, j.deputyOf) == shareDone
}
