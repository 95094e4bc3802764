package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/meta/peer"
)

// A replica that reports no error may have damage that nobody has read, or that it forgot in a restart. The failed
// replica beside it may then be the better one. So before that is removed, the leader, from which the replacement will
// be copied, reads all its data. If it meets damage, it reports that like any other.

const (
	// answerTime is how long a call outlasts the time after which a replica server stops reading.
	answerTime = time.Minute
	// verdictLife is how long the result counts. A leader that has failed is asked again after it.
	verdictLife = 15 * time.Second
)

// source is the leader of a shard in one term.
type source struct {
	shardID
	term    int64
	address string
	extent  extent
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
func (p *Plan) sourceVerified(cluster *clusterState, q *shardView, in Input, e extent) bool {
	leader := source{shardID{q.table.ID, q.index}, q.Term, cluster.state.AddressOf(q.Leader.NodeID), e}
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
	calls *calls[string] // by address, so that a server reads one shard at a time

	mu     sync.Mutex
	recent map[source]verdict
}

type verdict struct {
	readable bool
	expires  time.Time
}

func newSourceChecks() *sourceChecks {
	return &sourceChecks{calls: newCalls[string](0), recent: map[source]verdict{}}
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

// verify has a leader read all its data, in the background.
func (l *Loop) verify(ctx context.Context, leader source, now time.Time) {
	l.sources.calls.start(ctx, leader.address, now, func(ctx context.Context) {
		name := fmt.Sprintf("%d.%d", leader.table, leader.shard)
		answer := l.readAll(ctx, leader.address, leader.shardID, leader.extent)
		readable, life := leader.extent.judge(answer)
		if !readable {
			l.o.Log.WithField("shard", name).WithField("leader", leader.address).WithField("answer", answer).
				Warn("a failed replica is not removed, because the leader has not shown that it can read all its data")
		}
		l.sources.mu.Lock()
		defer l.sources.mu.Unlock()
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
	failure, answered := readFailure(answer)
	timedOut := failure == context.DeadlineExceeded.Error()
	if timedOut && e == toTheEnd {
		return false, proofAgain
	}
	return answered && (failure == "" || timedOut), verdictLife
}

// readFailure returns the error in an answer of replica.checksum, which is empty if the replica has read everything.
func readFailure(answer string) (failure string, answered bool) {
	var replicas []struct{ Error string }
	if json.Unmarshal([]byte(answer), &replicas) != nil || len(replicas) != 1 {
		return "", false
	}
	return replicas[0].Error, true
}
