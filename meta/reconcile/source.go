package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// A replica that reports no error may still have damage that has not been read yet, or whose report was lost
// in a restart. The shard's failed replica may then be the better copy. Before a failed replica is removed,
// the leader, from which the replacement will be copied, therefore verifies its data by reading all of it.
// Any damage that it finds is reported in the usual way.

const (
	// answerTime is the extra time that a call waits for the reply, beyond the replica server's time limit for
	// reading.
	answerTime = time.Minute
	// verdictTTL is how long the result of a verification stays valid. A leader whose verification failed is
	// checked again after this time.
	verdictTTL = 15 * time.Second
	// completeVerdictTTL is how long the result of a complete, successful verification stays valid. It is long
	// because the replacement may have to wait for other copies first.
	completeVerdictTTL = 24 * time.Hour
)

// source identifies a shard leader whose data must be verified before the data of another replica of the shard
// may be deleted. It refers to the leader in one specific raft term.
type source struct {
	shardID
	term    int64
	address string
	extent  extent
	failed  int64 // id of the replica to remove, or 0 for the replicas of a former raft group
}

// extent specifies how much of its data a leader must read to pass verification.
type extent int

const (
	// untilTimeout accepts a read that times out without an error. Otherwise a shard that is too large to read
	// in time could never be repaired.
	untilTimeout extent = iota
	// toTheEnd requires a complete read. It is used when the shard will depend on the leader's data alone after
	// the removal.
	toTheEnd
)

// limit returns the time limit for the read.
func (e extent) limit() time.Duration {
	if e == toTheEnd {
		return time.Hour
	}
	return 5 * time.Minute
}

// sourceVerified reports whether the leader of shard q has shown that its data is readable. If that check has no
// result yet, sourceVerified adds the check to the plan and returns false.
func (p *Plan) sourceVerified(cluster *clusterState, q *shardView, failed int64, in Input, e extent) bool {
	leader := source{shardID{q.table.ID, q.index}, q.Term, cluster.state.AddressOf(q.Leader.NodeID), e, failed}
	readable, asked := in.Verified[leader]
	if !asked {
		at := len(p.Verify)
		for at > 0 && p.Verify[at-1].extent > e { // reads that may never succeed must not starve the others
			at--
		}
		p.Verify = slices.Insert(p.Verify, at, leader)
	}
	return readable
}

// sourceChecks tracks the running verifications and the recent results. It is safe for concurrent use.
type sourceChecks struct {
	calls   *calls[string] // by address, so that a server reads one shard at a time
	cancels *calls[source]

	mu      sync.Mutex
	wanted  map[source]bool // requested by AwaitsCheck since the last round
	running map[source]bool
	recent  map[source]verdict
}

type verdict struct {
	readable bool
	expires  time.Time
}

func newSourceChecks() *sourceChecks {
	return &sourceChecks{
		calls: newCalls[string](0), cancels: newCalls[source](verdictTTL),
		wanted: map[source]bool{}, running: map[source]bool{}, recent: map[source]verdict{},
	}
}

// verdicts returns the results that are still valid, and removes the expired ones.
func (c *sourceChecks) verdicts(now time.Time) map[source]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	readable := map[source]bool{}
	for leader, v := range c.recent {
		if now.After(v.expires) {
			delete(c.recent, leader)
		} else {
			readable[leader] = v.readable
		}
	}
	return readable
}

// needsCheck reports whether a verification is still needed: the shard is still in the same term, and the
// failed replica, if any, has not been removed or recovered.
func (l *Loop) needsCheck(s *catalog.State, leader source) bool {
	if s.Shard(leader.table, leader.shard) == nil {
		return false
	}
	v := l.o.Tracker.Shard(s.Table(leader.table), leader.shard)
	if leader.failed == 0 {
		return v.Term == leader.term
	}
	return v.Term == leader.term && slices.ContainsFunc(v.Replicas, func(r track.Replica) bool {
		return r.ID == leader.failed && (r.State != arion.ReplicaState_SERVING || r.Error != "")
	})
}

// dropNeedlessChecks cancels the verifications that no repair needs any more, and discards results that are no
// longer needed. It also cancels all verifications while the meta level forbids repair.
func (l *Loop) dropNeedlessChecks(ctx context.Context, s *catalog.State, now time.Time) {
	l.sources.mu.Lock()
	defer l.sources.mu.Unlock()
	maps.DeleteFunc(l.sources.recent, func(leader source, v verdict) bool {
		return v.readable && leader.extent == toTheEnd && !l.needsCheck(s, leader)
	})
	for leader := range l.sources.running {
		if s.Settings.Level > catalog.LevelFreezed && l.needsCheck(s, leader) {
			continue
		}
		l.sources.cancels.start(ctx, leader, now, func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, answerTime)
			defer cancel()
			shard := fmt.Sprintf("%d.%d", leader.table, leader.shard)
			peer.Command(ctx, l.o.Caller, leader.address, ops.CancelChecksumCommand, shard)
		})
	}
}

// verify starts a background call that makes a shard's leader read all its data, and records the result.
func (l *Loop) verify(ctx context.Context, leader source, now time.Time) {
	l.sources.calls.start(ctx, leader.address, now, func(ctx context.Context) {
		name := fmt.Sprintf("%d.%d", leader.table, leader.shard)
		l.sources.mu.Lock()
		l.sources.running[leader] = true
		l.sources.mu.Unlock()
		answer := l.readAll(ctx, leader.address, leader.shardID, leader.extent)
		readable, life := leader.extent.judge(answer)
		if !readable {
			l.o.Log.WithField("shard", name).WithField("leader", leader.address).WithField("answer", answer).
				Warn("not removing a failed or former replica, because the shard's leader could not verify that all its own " +
					"data is readable")
		}
		l.sources.mu.Lock()
		defer l.sources.mu.Unlock()
		delete(l.sources.running, leader)
		l.sources.recent[leader] = verdict{readable, l.o.Now().Add(life)}
	})
}

// readAll makes a server read all the data of its replica of a shard, and returns the server's reply.
func (l *Loop) readAll(ctx context.Context, address string, id shardID, e extent) string {
	ctx, cancel := context.WithTimeout(ctx, e.limit()+answerTime)
	defer cancel()
	shard := fmt.Sprintf("%d.%d", id.table, id.shard)
	return peer.Command(ctx, l.o.Caller, address, "replica.checksum", shard, e.limit().String())
}

// judge reports whether a reply of replica.checksum passes verification, and how long that result stays
// valid.
func (e extent) judge(answer string) (readable bool, life time.Duration) {
	switch result := resultOf(answer); {
	case e == untilTimeout:
		return result != readFailed, verdictTTL
	case result == readComplete:
		return true, completeVerdictTTL
	case result == readTimedOut:
		return false, proofAgain
	}
	return false, verdictTTL
}

// readResult is the outcome of replica.checksum.
type readResult int

const (
	readFailed readResult = iota // also used if the server did not reply
	readTimedOut
	readComplete
)

func resultOf(answer string) readResult {
	var replicas []struct {
		Error    string `json:"error"`
		TimedOut bool   `json:"timed_out"`
	}
	if json.Unmarshal([]byte(answer), &replicas) != nil || len(replicas) != 1 {
		return readFailed
	}
	switch r := replicas[0]; {
	case r.Error == "":
		return readComplete
	case r.TimedOut:
		return readTimedOut
	}
	return readFailed
}
