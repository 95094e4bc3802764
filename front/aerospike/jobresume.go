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

// Each node runs one share (its part) of a background job, and a share survives the failure of the node that
// owns it. The owner saves the share to disk and sends it to two deputies. The deputies poll the owner, and
// run the share if the owner stops responding. The shards ensure that a job writes no record twice, so it is
// safe for several nodes to run the same share. See docs/design/0025-background-jobs.md.

const (
	// appointDeputy is the info command that a server uses to send its share of a job to a deputy.
	appointDeputy = "arion-deputy"
	// deputies is the number of standby nodes that can take over a share of a job.
	deputies = 2
	// maxStandByPause is the maximum interval at which a deputy polls the state of a share.
	maxStandByPause = 500 * time.Millisecond
	// abortTimeout is how long an abort waits for an overloaded shard to record it. The wait can be short
	// because the deputies also get the aborted state from the owner.
	abortTimeout = time.Second
	// savedFormat is the format version of savedJob.
	savedFormat = 1
)

var (
	errShareLost      = errors.New(shareLost)
	errSuspended      = errors.New(shareSuspended)
	errAborted        = errors.New(shareAborted)
	errEndedElsewhere = errors.New("the job was stopped by another server")
)

// savedJob is the JSON form of the part of a background job that one node runs. It is stored on disk, and is
// sent to the nodes that take over if that node fails.
type savedJob struct {
	Format  int
	Owner   int64
	Table   int32
	Plan    plan
	Step    kv.JobStep
	Request []byte // the client's request, as a wire frame
	// State is the final state of the share, or empty if the share has not finished. Succeeded and Failed are
	// its final write counts.
	State             string `json:",omitempty"`
	Succeeded, Failed int64  `json:",omitempty"`
}

// saved returns the persistent form of the job, without a final state or counts.
func (j *job) saved() *savedJob {
	return &savedJob{Format: savedFormat, Owner: j.owner(), Table: j.table, Plan: j.plan, Step: *j.step, Request: j.request.Frame()}
}

// restoreJob creates a job from a JSON-encoded savedJob. The client's connection no longer exists, so the job
// runs with the server's rights. The client's rights were checked when the job first started.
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
	j.plan, j.table = saved.Plan, saved.Table
	j.step = &saved.Step
	if saved.Owner != f.o.NodeID {
		j.deputyOf = saved.Owner
	}
	if saved.State != "" {
		j.succeeded.Store(saved.Succeeded)
		j.failed.Store(saved.Failed)
		j.endedAt = j.began // start and end times are not saved
		j.done.Store(new(errorOf(saved.State)))
	}
	return j, nil
}

// succession returns the nodes that may run the given node's part of a job, in takeover order. The given node
// comes first. Its backups, called deputies, follow; they are the next nodes in the plan that store the
// namespace.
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

// appointDeputies sends one node's share of a job to its deputies, which are the nodes that take over if that
// node fails. If a deputy does not accept the share, the error is logged and the job continues without that
// deputy.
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

// becomeDeputy handles the appointDeputy command.
func (s *session) becomeDeputy(_ *view, q *question) string {
	text, err := base64.StdEncoding.DecodeString(q.keys["job"])
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	j, err := s.front.restoreJob(text)
	if err == nil && (j.deputyOf == 0 || j.done.Load() != nil) {
		err = errors.New("the job has already finished, or is not owned by another server")
	}
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	if code := s.front.jobs.begin(j); code != aerospike.OK {
		return infoError(code, "this server cannot accept the job")
	}
	return "ok"
}

// standBy waits while another node runs a part of the job for which this node is a backup. It polls the nodes
// that precede this node in the takeover order. If one of those nodes finishes the part, standBy returns the
// part's final state. If this node must take over, it returns shareLost.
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

// awaitTable waits until a restarted node has opened its replicas of the job's table, for at most
// busyRetryTimeout.
func (j *job) awaitTable() {
	until := time.Now().Add(busyRetryTimeout)
	for j.restarted && !j.hasTable() && !j.suspended.Load() && time.Now().Before(until) {
		time.Sleep(lookAgain)
	}
}

// conclude finishes this node's part of a background job, and returns the result of that part. It writes an end
// marker, which contains the job's outcome, to every shard that the part covers. The argument is the error that
// stopped the job's writes, or nil if they completed.
//
// The job must not be reported as done before the markers are written. Otherwise a node could resume the job
// later, and apply it to records that clients have written in the meantime.
//
// Every node that runs this part writes its first marker to the same shard, and adopts the earliest outcome
// stored there. All of these nodes therefore agree on the result.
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

// endShards records the given outcome of the job in every shard that this node's part of the job covers. It
// returns the outcome that took effect, which differs from the argument if another node recorded an outcome
// first. Each shard's reply states where the shard's partition range ends, so shards created by a split are not
// missed.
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
		case !j.repeats(answer.Result, true, began.Add(busyRetryTimeout)),
			end == kv.JobAborted && answer.Result == aerospike.Overload && time.Since(began) > abortTimeout:
			return end, fmt.Errorf("failed to record the end of the job: result code %d", answer.Result)
		default:
			time.Sleep(lookAgain)
		}
	}
	return end, nil
}

// endShard makes one attempt to record the end of the job in the shard that contains the given partition. Only
// the header of the returned message is valid.
func (j *job) endShard(worker *session, partition int, end uint8) aerospike.Message {
	defer worker.settle()
	digest := make([]byte, aerospike.DigestLen)
	binary.LittleEndian.PutUint16(digest, uint16(partition))
	m := aerospike.Message{Info2: aerospike.Info2Write, OpCount: 1, Ops: aerospike.AppendOp(nil, bins.OpTouch, bins.ParticleNone, "", nil)}
	m.AddField(aerospike.FieldJob, (&kv.JobStep{ID: j.step.ID, Until: j.step.Until, End: end}).AppendTo(nil))
	c := j.parse(worker, m, digest, []byte(j.set), nil)
	defer worker.front.release(c)
	worker.run([]*command{c}, time.Now(), ownTimeout)
	answer, _, _ := aerospike.ParseMessage(c.answer) // cannot fail: this server encoded the reply
	return answer
}
