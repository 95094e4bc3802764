package aerospike

import (
	"fmt"
	"strings"

	"github.com/arionkv/arion/auth"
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
)

// state returns the state of this node's share of the job: one of the constants above, or the text
// of the error that ended it.
func (j *job) state() string {
	switch err := j.done.Load(); {
	case err == nil:
		return shareActive
	case *err == nil:
		return shareDone
	case j.aborted.Load():
		return shareAborted
	default:
		return (*err).Error()
	}
}

// tellShare answers askShare. Plans are kept only in memory, so a node that knows neither the job
// nor its plan may have restarted, and reports its share as lost.
func (s *session) tellShare(_ *view, q *question) string {
	id, _ := q.id()
	switch j, lost := s.front.jobs.find(id); {
	case j != nil:
		return j.state()
	case !lost && s.front.plans.keep(planID{q.namespace(), id}, "") != "":
		return shareUnasked
	}
	return shareLost
}

// wholeState returns the state of the first share that is not done, and the address of its node.
// Other nodes are asked only once the local share is done, and a node that has reported completion
// is not asked again. An unreachable node counts as a failure.
func (j *job) wholeState() (state, address string) {
	f := j.worker.front
	if state = j.state(); state != shareDone {
		return state, f.o.Address
	}
	for _, other := range j.plan {
		if _, known := j.finished.Load(other.NodeID); known || other.NodeID == f.o.NodeID || len(other.Slots) == 0 {
			continue
		}
		switch state, ok := f.askNode(other.NodeID, fmt.Sprintf("%s:namespace=%s;id=%d", askShare, j.id.namespace, j.id.query)); {
		case !ok:
			return "the server does not answer", other.Address
		case state == shareDone:
			j.finished.Store(other.NodeID, true)
		case state != shareUnasked:
			return state, other.Address
		}
	}
	return shareDone, ""
}

func incomplete(address, why string) string {
	return infoError(aerospike.ServerError, fmt.Sprintf("the job may have reached only some of the records of %s: %s", address, why))
}

func (s *session) mayKnow(j *job) bool {
	return j != nil && s.front.o.Gate.Knows(s.who, j.id.namespace) == nil
}

// showJob answers query-show. With an id it reports the state of the job across the cluster, and
// without one it lists the local shares. A job in a namespace that the caller may not see is
// reported as not found.
func (s *session) showJob(_ *view, q *question) string {
	id, ok := q.id()
	if !ok {
		return s.listJobs()
	}
	j, lost := s.front.jobs.find(id)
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
	return state != shareActive && state != shareDone && state != shareAborted
}

// listJobs tells of this node's shares.
func (s *session) listJobs() string {
	var texts []string
	for _, j := range s.front.jobs.list() {
		state := j.state()
		if isFailure(state) {
			state = "failed"
		}
		if s.mayKnow(j) {
			texts = append(texts, j.describe(state))
		}
	}
	return strings.Join(texts, ";")
}

// describe formats a job for query-show. The record counts cover this node only, and progress is
// either 0 or 100.
func (j *job) describe(state string) string {
	progress := 0
	if state == shareDone {
		progress = 100
	}
	return fmt.Sprintf("trid=%d:ns=%s:set=%s:status=%s:job-progress=%d.00:recs-succeeded=%d:recs-failed=%d:job-type=%s",
		j.id.query, j.id.namespace, j.set, state, progress, j.succeeded.Load(), j.failed.Load()+j.missed.Load(), j.kind)
}

// abortJob asks this node's share of a job to stop. It neither waits nor undoes any writes.
func (s *session) abortJob(_ *view, q *question) string {
	id, _ := q.id()
	j, _ := s.front.jobs.find(id)
	if j == nil || j.done.Load() != nil || s.front.o.Gate.AllowsSet(s.who, auth.Write, j.id.namespace, []byte(j.set)) != nil {
		return infoError(aerospike.NotFound, "id not active")
	}
	j.aborted.Store(true)
	j.worker.stopping.Store(true)
	return "ok"
}
