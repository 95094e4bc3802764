package oxia

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/load"
)

const (
	shortestSession = 2 * time.Second
	longestSession  = 5 * time.Minute
	// expiryPause is how often silent sessions are looked for.
	expiryPause = 250 * time.Millisecond
	// maxClosed sessions are closed in one step. What they own is deleted with them.
	maxClosed = 128
)

// sessions expires the client sessions of the partitions that this node leads.
//
// Opening and closing a session are replicated writes. Heartbeats are not: they only move a
// deadline in the leader's memory. A new leader loads the sessions from storage and gives each a
// full timeout, so a failover can delay an expiry but not hasten it. Once a session has been found
// expired, its heartbeats are rejected even if the closing write is still outstanding.
type sessions struct {
	*service
	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{}

	mu  sync.Mutex
	led map[shardID]*live
}

// live holds the session deadlines of one partition for one raft term. sessions.mu guards it.
type live struct {
	term     uint64
	loaded   bool                // those that were there when this node began to lead are known
	expiry   map[int64]time.Time // the zero time: expired, but not closed yet
	earliest time.Time           // none expires before
	// prolonged are the sessions whose present deadline has been postponed; see sessions.prolong.
	prolonged map[int64]bool
}

// renew sets the deadline of a session. It returns false if the session is already marked as
// expired.
func (l *live) renew(id int64, until time.Time) bool {
	if at, known := l.expiry[id]; known && at.IsZero() {
		return false
	}
	delete(l.prolonged, id)
	if l.expiry[id] = until; until.Before(l.earliest) {
		l.earliest = until
	}
	return true
}

// expired marks and returns the sessions whose deadline has passed. They are returned by every call
// until forget removes them, which is how a failed close gets retried.
func (l *live) expired(now time.Time) (ids []int64) {
	if now.Before(l.earliest) {
		return nil
	}
	l.earliest = now.Add(longestSession)
	for id, at := range l.expiry {
		if at.Before(l.earliest) {
			l.earliest = at
		}
		if now.After(at) {
			ids, l.expiry[id] = append(ids, id), time.Time{}
		}
	}
	return ids
}

func newSessions(s *service) *sessions {
	x := &sessions{service: s, led: map[shardID]*live{}, done: make(chan struct{})}
	x.ctx, x.cancel = context.WithCancel(context.WithValue(context.Background(), asker{}, auth.Server))
	s.gate.SetSessions(x)
	go x.watch()
	return x
}

func (x *sessions) close() {
	x.cancel()
	<-x.done
}

// watch is the background loop that tracks leadership and closes expired sessions.
func (x *sessions) watch() {
	defer close(x.done)
	for x.pause(x.ctx, expiryPause) {
		for _, shard := range x.follow(x.inventory.Led(setting.ModelOrdered)) {
			x.load(shard)
		}
		var shards sync.WaitGroup
		for led, silent := range x.silent(time.Now()) {
			shards.Go(func() { x.expire(led, silent) })
		}
		shards.Wait()
	}
}

// follow reconciles x.led with the current leaderships and returns the partitions that still need
// to be loaded. Deadlines from an earlier term are discarded, because another leader may have
// received heartbeats in between.
func (x *sessions) follow(led []inventory.Led) (unknown []shardID) {
	x.mu.Lock()
	defer x.mu.Unlock()
	next := make(map[shardID]*live, len(led))
	for _, l := range led {
		shard := shardOf(l.Table, l.Partition)
		known := x.led[shard]
		if known == nil || known.term != l.Term {
			known = &live{term: l.Term, expiry: map[int64]time.Time{}, prolonged: map[int64]bool{}}
		}
		if next[shard] = known; !known.loaded {
			unknown = append(unknown, shard)
		}
	}
	x.led = next
	return unknown
}

// load reads the stored sessions of a partition and gives a full timeout to those that have no
// deadline yet. After an error the partition stays unloaded, and watch tries again. While
// the table denies reads, a new leader therefore expires only sessions that it has heard from.
func (x *sessions) load(shard shardID) {
	r := &reader{service: x.service, ctx: watching(x.ctx), shard: shard}
	rows := kv.Range{Span: r.rows(key.RowSession)}
	found := map[int64]time.Duration{}
	for _, err := range r.pages(&rows, func(k []byte, rec *kv.Record) error {
		if len(k) == 8 && len(rec.Value) >= 4 {
			found[int64(binary.BigEndian.Uint64(k))] = timeoutOf(rec)
		}
		return nil
	}) {
		if err != nil {
			return
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	l := x.led[shard]
	if l == nil {
		return
	}
	for id, timeout := range found {
		if _, renewed := l.expiry[id]; !renewed {
			l.renew(id, time.Now().Add(timeout))
		}
	}
	l.loaded = true
}

// timeoutOf reads the timeout from a session row, whose value must have at least four bytes.
func timeoutOf(session *kv.Record) time.Duration {
	return time.Duration(binary.BigEndian.Uint32(session.Value)) * time.Millisecond
}

// Renew implements gate.Sessions.
func (x *sessions) Renew(table, partition int32, stored []byte, session *kv.Record) bool {
	return len(session.Value) >= 4 && x.renew(shardOf(table, partition), int64(numberOf(stored[key.RowPrefixLen:])), timeoutOf(session))
}

// Updated implements gate.Sessions.
func (x *sessions) Updated(table, partition int32, steps []kv.Step, outcomes []kv.StepOutcome) {
	for i := range outcomes {
		switch s := &steps[i]; s.Act {
		case kv.ActOpenSession:
			x.renew(shardOf(table, partition), outcomes[i].Session, time.Duration(s.Timeout)*time.Millisecond)
		case kv.ActCloseSession:
			if _, more := s.Rest(&outcomes[i]); !more {
				x.forget(shardOf(table, partition), s.Session)
			}
		}
	}
}

// renew gives a session its time from now on, and reports false if it is too late for that.
func (x *sessions) renew(shard shardID, id int64, timeout time.Duration) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	l := x.led[shard]
	return l == nil || l.renew(id, time.Now().Add(timeout)) // without l it will be loaded
}

// prolong postpones the expiry of all sessions that are still alive. The postponements of a session do not
// add up, and its next heartbeat ends them.
func (x *sessions) prolong(by time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, l := range x.led {
		for id, at := range l.expiry {
			if !at.IsZero() && !l.prolonged[id] {
				l.expiry[id], l.prolonged[id] = at.Add(by), true
			}
		}
	}
}

func (x *sessions) forget(shard shardID, id int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if l := x.led[shard]; l != nil {
		delete(l.expiry, id)
		delete(l.prolonged, id)
	}
}

// silent returns the sessions whose time is up.
func (x *sessions) silent(now time.Time) map[inventory.Led][]int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	out := map[inventory.Led][]int64{}
	for shard, l := range x.led {
		if ids := l.expired(now); len(ids) > 0 {
			out[inventory.Led{Table: shard.table(), Partition: shard.partition(), Term: l.term}] = ids
		}
	}
	return out
}

// expire closes the given sessions, provided that this node still leads in the term in which they
// timed out. The write is never forwarded: to a leader that was paused and replaced, all sessions
// look dead because their heartbeats went to its successor. Sessions left over after an error or by
// kv.MaxRemoved are retried in the next round.
func (x *sessions) expire(led inventory.Led, silent []int64) {
	c := x.newUpdate(x.ctx, shardOf(led.Table, led.Partition))
	defer x.free(c)
	for some := range slices.Chunk(silent, maxClosed) {
		c.write.Steps = c.write.Steps[:0]
		for _, id := range some {
			// The boundary keeps the end of a session atomic, however much the others own.
			c.write.Steps = append(c.write.Steps, kv.Step{Act: kv.ActCloseSession, Session: id}, kv.Step{Act: kv.ActBoundary})
		}
		if x.ctx.Err() != nil || !slices.Contains(x.inventory.Led(setting.ModelOrdered), led) || c.runHere() != nil {
			return
		}
	}
}

func (s *service) newUpdate(ctx context.Context, shard shardID) *shardRequest {
	c := s.newCall(ctx, shard, load.MultiPut)
	c.write.Partition = shard.slot()
	return c
}

// CreateSession opens a session with a replicated write. Records put under it are deleted when it
// is closed, or when no heartbeat has arrived for its timeout.
func (s *service) CreateSession(ctx context.Context, q *wire.CreateSessionRequest) (*wire.CreateSessionResponse, error) {
	shard, timeout := shardID(q.Shard), time.Duration(q.SessionTimeoutMs)*time.Millisecond
	if timeout < shortestSession || timeout > longestSession {
		return nil, failure(codes.InvalidArgument, badSessionTimeout,
			"the session timeout must be between 2 seconds and 5 minutes, not "+timeout.String(), nil)
	}
	switch {
	case !shard.valid():
		return nil, s.refusal(ctx, shard, kv.ErrNotLeader)
	case shard.whole():
		return s.createWhole(ctx, q)
	}
	return s.openSession(ctx, q, 0)
}

// openSession creates a session in one partition. With id 0 the partition assigns the id.
func (s *service) openSession(ctx context.Context, q *wire.CreateSessionRequest, id int64) (*wire.CreateSessionResponse, error) {
	shard := shardID(q.Shard)
	c := s.newUpdate(ctx, shard)
	defer s.free(c)
	c.write.Steps = append(c.write.Steps, kv.Step{Act: kv.ActOpenSession, Session: id, Timeout: q.SessionTimeoutMs, Identity: []byte(q.ClientIdentity)})
	if err := s.update(ctx, c); err != nil {
		return nil, s.refusal(ctx, shard, err)
	}
	return &wire.CreateSessionResponse{SessionId: c.out.Steps[0].Session}, nil
}

// KeepAlive handles a heartbeat. It writes nothing, but reads the session's row, so that a deposed
// leader cannot acknowledge it. sessions.Renew then extends the deadline.
func (s *service) KeepAlive(ctx context.Context, q *wire.SessionHeartbeat) (*wire.KeepAliveResponse, error) {
	shard := shardID(q.Shard)
	switch {
	case !shard.valid():
		return nil, s.refusal(ctx, shard, kv.ErrNotLeader)
	case shard.whole():
		return &wire.KeepAliveResponse{}, s.everywhere(ctx, shard, func(one int64) error {
			_, err := s.KeepAlive(ctx, &wire.SessionHeartbeat{Shard: one, SessionId: q.SessionId})
			return err
		})
	}
	c := s.newCall(ctx, shard, load.Get)
	defer s.free(c)
	c.key = key.AppendNumbered(nil, shard.slot(), key.RowSession, uint64(q.SessionId))
	c.request.Heartbeat = true
	if err := s.run(ctx, c); err != nil {
		return nil, s.refusal(ctx, shard, err)
	}
	switch c.status {
	case kv.OK:
		return &wire.KeepAliveResponse{}, nil
	case kv.NotFound:
		return nil, errNoSession
	}
	return nil, unreadable(c.status)
}

var errNoSession = failure(codes.NotFound, noSession, "the session has ended", nil)

// CloseSession ends a session. The records that it owns are gone when it answers.
func (s *service) CloseSession(ctx context.Context, q *wire.CloseSessionRequest) (*wire.CloseSessionResponse, error) {
	shard := shardID(q.Shard)
	switch {
	case !shard.valid():
		return nil, s.refusal(ctx, shard, kv.ErrNotLeader)
	case q.SessionId < 0:
		return nil, errNoSession
	case shard.whole():
		return &wire.CloseSessionResponse{}, s.everywhere(ctx, shard, func(one int64) error {
			_, err := s.CloseSession(ctx, &wire.CloseSessionRequest{Shard: one, SessionId: q.SessionId})
			return err
		})
	}
	c := s.newUpdate(ctx, shard)
	defer s.free(c)
	c.write.Steps = append(c.write.Steps, kv.Step{Act: kv.ActCloseSession, Session: q.SessionId})
	if err := s.update(ctx, c); err != nil {
		return nil, s.refusal(ctx, shard, err)
	}
	if c.out.Steps[0].Status != kv.OK {
		return nil, errNoSession
	}
	return &wire.CloseSessionResponse{}, nil
}
