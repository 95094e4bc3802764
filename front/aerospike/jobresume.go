package aerospike

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// A share of a job survives the node that owns it. The owner saves the share on disk and gives it to
// two deputies, which watch the owner and run the share if it falls silent. The shards make sure that no
// record is written twice, so it does no harm if several nodes run a share. See
// docs/design/0025-background-jobs.md.

const (
	// appointDeputy is the command by which a server gives its share to a deputy.
	appointDeputy = "arion-deputy"
	// deputies is the number of nodes that stand by for a share.
	deputies = 2
	// maxStandByPause is the longest pause between two questions of a deputy.
	maxStandByPause = 500 * time.Millisecond
	// abortPatience is how long an abort waits for a busy shard to record it. The deputies also
	// learn of it from the owner.
	abortPatience = time.Second
	// savedFormat is the version of savedJob.
	savedFormat = 1
)

var (
	errShareLost      = errors.New(shareLost)
	errSuspended      = errors.New(shareSuspended)
	errAborted        = errors.New(shareAborted)
	errEndedElsewhere = errors.New("the job was stopped by another server")
)

// savedJob is a share as it is kept on disk and sent to deputies, in JSON.
type savedJob struct {
	Format  int
	Owner   int64
	Table   int32
	Plan    plan
	Step    kv.JobStep
	Request []byte // a frame
	// State is how the share has ended, with its counts; empty if it has not.
	State             string `json:",omitempty"`
	Succeeded, Failed int64  `json:",omitempty"`
}

// saved returns the job as it is before its end.
func (j *job) saved() *savedJob {
	return &savedJob{Format: savedFormat, Owner: j.owner(), Table: j.table, Plan: j.plan, Step: *j.step, Request: j.request.Frame()}
}

// restoreJob makes a job of a savedJob. The client's connection is gone, so the job runs with the rights
// of the server. Those of the client were checked when it began.
func (f *Front) restoreJob(text []byte) (*job, error) {
	var saved savedJob
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, err
	}
	if saved.Format != savedFormat || len(saved.Request) < aerospike.FrameHeaderLen || saved.Step.End != 0 || !saved.Plan.complete() {
		return nil, fmt.Errorf("not a valid saved job in format %d", savedFormat)
	}
	m, _, err := aerospike.ParseMessage(saved.Request[aerospike.FrameHeaderLen:])
	if err != nil {
		return nil, err
	}
	j := newJob(&session{front: f, who: auth.Server, remote: f.o.Address}, &m)
	if !meantForAll(&j.request) {
		return nil, errors.New("the saved request is not a background job")
	}
	j.plan, j.table, j.step, j.resumable = saved.Plan, saved.Table, &saved.Step, true
	if saved.Owner != f.o.NodeID {
		j.deputyOf = saved.Owner
	}
	if saved.State != "" {
		j.succeeded.Store(saved.Succeeded)
		j.failed.Store(saved.Failed)
		j.endedAt = j.began // the times are not saved
		j.done.Store(new(errorOf(saved.State)))
	}
	return j, nil
}

// succession lists the owner of a share and then its deputies: the next nodes that have the namespace.
func (p plan) succession(owner int64) []int64 {
	nodes := []int64{owner}
	at := slices.IndexFunc(p, func(s share) bool { return s.NodeID == owner })
	for i := 1; i < len(p) && len(nodes) <= deputies; i++ {
		if next := p[(at+i)%len(p)]; next.Slots != nil {
			nodes = append(nodes, next.NodeID)
		}
	}
	return nodes
}

// appointDeputies gives a share to its deputies. If one does not take it, the job goes on without.
func (f *Front) appointDeputies(saved *savedJob) {
	command := appointDeputy + ":job=" + encoded(asJSON(saved))
	var asked sync.WaitGroup
	for _, node := range saved.Plan.succession(saved.Owner)[1:] {
		asked.Go(func() {
			if answer, _ := f.askNode(node, command); answer != "ok" {
				f.throttledError(fmt.Errorf("node %s replied %.200q", nodeName(node), answer), "failed to appoint a standby "+
					"server for a background job; that server will not take over the job if this server fails")
			}
		})
	}
	asked.Wait()
}

// becomeDeputy answers appointDeputy.
func (s *session) becomeDeputy(_ *view, q *question) string {
	text, err := base64.StdEncoding.DecodeString(q.keys["job"])
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	j, err := s.front.restoreJob(text)
	if err == nil && (j.deputyOf == 0 || j.done.Load() != nil) {
		err = errors.New("the job is not an unfinished job owned by another server")
	}
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	if code := s.front.jobs.begin(j); code != aerospike.OK {
		return infoError(code, "this server cannot accept the job")
	}
	return "ok"
}

// standBy watches the nodes that come before this one in the succession. It returns the state in which
// the share has ended there, or shareLost if it is this node's turn.
func (j *job) standBy() string {
	nodes := j.plan.succession(j.deputyOf)
	nodes = nodes[:max(slices.Index(nodes, j.worker.front.o.NodeID), 1)]
	backoff := retry.Backoff{Min: lookAgain, Max: maxStandByPause}
	for !j.suspended.Load() {
		time.Sleep(backoff.Next())
		switch state := j.stateAt(nodes); {
		case unattended(state), state == shareUnasked:
			j.worker.front.o.Log.WithFields(j.logFields()).Info("taking over a background job from a failed server")
			return shareLost
		case state != shareActive:
			return state
		}
	}
	return shareSuspended
}

// awaitTable gives a node that has just started the time to open its replicas.
func (j *job) awaitTable() {
	until := time.Now().Add(busyPatience)
	for j.restarted && !j.hasTable() && !j.suspended.Load() && time.Now().Before(until) {
		time.Sleep(lookAgain)
	}
}

// conclude ends the job in the shards of its share, given how the writing has ended, and returns the
// share's result. Until then the job is not reported as done: a node that resumed it later would apply
// it to records that clients have written since.
//
// All nodes begin with the same shard, and carry on the outcome that it has recorded first.
func (j *job) conclude(cause error) error {
	end := kv.JobFailed
	switch {
	case errors.Is(cause, errShareLost):
		return cause
	case cause == nil:
		end = kv.JobDone
	case j.ended != 0:
		end = j.ended
	case j.aborted.Load():
		end = kv.JobAborted
	case j.suspended.Load():
		return errSuspended
	}
	end, err := j.endShards(end)
	switch {
	case err != nil && (cause == nil || errors.Is(err, errSuspended)):
		return err
	case end == kv.JobDone:
		return nil
	case end == kv.JobAborted:
		return errAborted
	case cause == nil || errors.Is(cause, errStopped):
		return errEndedElsewhere
	}
	return cause
}

// endShards records an outcome in each shard of the share, and returns the one that is in force. It
// learns where a shard ends from its answer, and so misses none that a split has made.
func (j *job) endShards(end uint8) (uint8, error) {
	worker := &session{front: j.worker.front, who: auth.Server, ofJob: true}
	next, began := 0, time.Now()
	for left := partitionsIn(j.plan.slotsOf(j.owner())); len(left) > 0; {
		partition := int(binary.LittleEndian.Uint16(left))
		if partition < next {
			left = left[2:]
			continue
		}
		if !j.hasTable() {
			return end, errShareLost
		}
		switch answer := j.endShard(worker, partition, end); {
		case kv.JobEnded(answer.Result):
			if next == 0 {
				end = answer.Result
			}
			next = max(int(answer.Generation), partition+1)
		case j.suspended.Load():
			return end, errSuspended
		case !j.repeats(answer.Result, true, began.Add(busyPatience)),
			end == kv.JobAborted && answer.Result == aerospike.Overload && time.Since(began) > abortPatience:
			return end, fmt.Errorf("failed to record the end of the job: result code %d", answer.Result)
		default:
			time.Sleep(lookAgain)
		}
	}
	return end, nil
}

// endShard makes one attempt to end the job in the shard of a partition. Only the header of the answer is
// valid.
func (j *job) endShard(worker *session, partition int, end uint8) aerospike.Message {
	defer worker.settle()
	digest := make([]byte, aerospike.DigestLen)
	binary.LittleEndian.PutUint16(digest, uint16(partition))
	m := aerospike.Message{Info2: aerospike.Info2Write, OpCount: 1, Ops: aerospike.AppendOp(nil, bins.OpTouch, bins.ParticleNone, "", nil)}
	m.AddField(aerospike.FieldJob, (&kv.JobStep{ID: j.step.ID, Until: j.step.Until, End: end}).AppendTo(nil))
	c := j.parse(worker, m, digest, []byte(j.set), nil)
	defer worker.front.release(c)
	worker.run([]*command{c}, time.Now(), ownTimeout)
	answer, _, _ := aerospike.ParseMessage(c.answer) // it is this server's own
	return answer
}
