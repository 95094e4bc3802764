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

// A replica that reports no error may have damage that nobody has read, or that it forgot in a restart. The failed
// replica beside it may then be the better one. So before that is removed, the leader, from which the replacement will
// be copied, reads all its data. If it meets damage, it reports that like any other.

const (
	// answerTime is how long a call outlasts the time after which a replica server stops reading.
	answerTime = time.Minute
	// verdictLife is how long the result counts. A leader that has failed is asked again after it.
	verdictLife = 15 * time.Second
	// completeVerdictLife is how long a complete read counts. The replacement may have to wait for other copies first.
	completeVerdictLife = 24 * time.Hour
)

// source is the leader of a shard in one term, which is verified so that another replica's data can be removed.
type source struct {
	shardID
	term    int64
	address string
	extent  extent
	failed  int64 // id of that replica, or 0 for the replicas of a former raft group
}

// extent is how much of its data a leader must have read.
type extent int

const (
	// untilTimeout lets a shard pass that is too large to be read in time, or it could never be repaired.
	untilTimeout extent = iota
	// toTheEnd is for a removal after which the shard depends on the leader's data.
	toTheEnd
)

// limit is how long a server may read. Servers before release 1.1 always stop after five minutes.
func (e extent) limit() time.Duration {
	if e == toTheEnd {
		return time.Hour
	}
	return 5 * time.Minute
}

// sourceVerified reports whether the shard's leader has read all its data, and otherwise plans that it does.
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

// sourceChecks has the running and the recent verifications. It is safe for concurrent use.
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
		calls: newCalls[string](0), cancels: newCalls[source](verdictLife),
		wanted: map[source]bool{}, running: map[source]bool{}, recent: map[source]verdict{},
	}
}

// verdicts returns the results that still count, and forgets the others.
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

// needsCheck reports whether the leader still leads in that term, and any failed replica still awaits its removal.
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

// dropNeedlessChecks forgets the results that no repair needs any more, and cancels such reads. It also cancels all
// reads while the meta level forbids repair. Servers before release 1.2 cannot cancel, so verify keeps waiting for
// the answer, and starts no second read beside the first.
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

// verify has a leader read all its data, in the background.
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

// readAll has a server read all the data of its replica of a shard, and returns the answer.
func (l *Loop) readAll(ctx context.Context, address string, id shardID, e extent) string {
	ctx, cancel := context.WithTimeout(ctx, e.limit()+answerTime)
	defer cancel()
	shard := fmt.Sprintf("%d.%d", id.table, id.shard)
	return peer.Command(ctx, l.o.Caller, address, "replica.checksum", shard, e.limit().String())
}

// judge reports whether an answer of replica.checksum passes, and for how long that counts.
func (e extent) judge(answer string) (readable bool, life time.Duration) {
	switch result := resultOf(answer); {
	case e == untilTimeout:
		return result != readFailed, verdictLife
	case result == readComplete:
		return true, completeVerdictLife
	case result == readTimedOut:
		return false, proofAgain
	}
	return false, verdictLife
}

// readResult is the outcome of replica.checksum.
type readResult int

const (
	readFailed readResult = iota // or the server has not answered
	readTimedOut
	readComplete
)

func resultOf(answer string) readResult {
	var replicas []struct {
		Error    string `json:"error"`
		TimedOut bool   `json:"timed_out"` // servers before release 1.2 send only the error's text
	}
	if json.Unmarshal([]byte(answer), &replicas) != nil || len(replicas) != 1 {
		return readFailed
	}
	switch r := replicas[0]; {
	case r.Error == "":
		return readComplete
	case r.TimedOut, r.Error == context.DeadlineExceeded.Error():
		return readTimedOut
	}
	return readFailed
}
