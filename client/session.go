package client

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Servers know sessions per partition. A Session opens one lazily in each partition where it writes
// a record, and a single goroutine renews them all. If any of them has expired, the whole Session
// ends and the others are left to time out.

// Session owns records of an ordered table: they are deleted when it is closed, or when this
// program has sent no heartbeat for the session's timeout.
type Session struct {
	o        *Ordered
	identity string
	timeout  time.Duration
	cancel   context.CancelFunc
	done     chan struct{}
	ended    sync.WaitGroup

	opening sync.Mutex          // held while open changes; before mu
	mu      sync.Mutex          // never held during a call: heartbeats need it
	open    map[placement]int64 // its number in each partition where it owns something
}

// heartbeatsPerTimeout is how many heartbeats there are in a session's timeout.
const heartbeatsPerTimeout = 5

// Session starts a session, without I/O. identity is stored in the records that it owns. The
// timeout, from 2 seconds to 5 minutes, is both how long the session survives an outage and how
// long the locks of a crashed program stay taken. End it with Close or Abandon.
func (o *Ordered) Session(identity string, timeout time.Duration) (*Session, error) {
	if timeout < 2*time.Second || timeout > 5*time.Minute {
		return nil, invalid("session", o.t.name, "the timeout must be between 2 seconds and 5 minutes (got %v)", timeout)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Session{o: o, identity: identity, timeout: timeout, cancel: cancel, done: make(chan struct{}), open: map[placement]int64{}}
	s.ended.Go(func() { s.keepAlive(ctx) })
	return s, nil
}

// Done is closed when the session has ended, also if servers did not get a heartbeat
// in time. What it owned may be another's then.
func (s *Session) Done() <-chan struct{} { return s.done }

// Close ends the session. Its records are gone when it returns without an error; with one
// they are after the timeout.
func (s *Session) Close(ctx context.Context) error {
	defer s.o.t.c.work.begin().end()
	s.cancel()
	s.ended.Wait()
	s.opening.Lock()
	defer s.opening.Unlock()
	var errs []error
	for p, id := range s.open {
		if _, err := s.o.update(ctx, p, kv.Step{Act: kv.ActCloseSession, Session: id}); err != nil && !errors.Is(err, ErrNotFound) {
			errs = append(errs, err)
		}
	}
	err := timeouts.Expose(errors.Join(errs...))
	if len(errs) < len(s.open) {
		err = afterWrites(err)
	}
	s.open = nil
	return err
}

// Abandon sends no further heartbeat: the session ends after its timeout, and until then
// others can take over what it owns.
func (s *Session) Abandon() {
	s.cancel()
	s.ended.Wait()
}

// in returns the session's ID in partition p, opening it there on first use.
func (s *Session) in(ctx context.Context, p placement) (int64, error) {
	s.opening.Lock()
	defer s.opening.Unlock()
	select {
	case <-s.done:
		return 0, ErrSessionEnded
	default:
	}
	if id, ok := s.open[p]; ok {
		return id, nil
	}
	out, err := s.o.update(ctx, p, kv.Step{Act: kv.ActOpenSession, Timeout: uint32(s.timeout.Milliseconds()), Identity: []byte(s.identity)})
	if err != nil {
		return 0, err
	}
	s.mu.Lock()
	s.open[p] = out.Session
	s.mu.Unlock()
	return out.Session, nil
}

// keepAlive sends heartbeats until the session ends. The timeout counts from when the last
// successful one was sent, so it ends here no later than at the servers.
func (s *Session) keepAlive(ctx context.Context) {
	defer close(s.done)
	t := time.NewTicker(s.timeout / heartbeatsPerTimeout)
	defer t.Stop()
	for heard := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(heard.Add(s.timeout))): // need not fall on a tick
			return
		case <-t.C:
		}
		begun := time.Now()
		bounded, cancel := context.WithDeadline(ctx, heard.Add(s.timeout))
		err := s.heartbeat(bounded)
		cancel()
		switch {
		case err == nil:
			heard = begun
		case errors.Is(err, ErrSessionEnded) || time.Since(heard) >= s.timeout:
			return
		}
	}
}

// heartbeat renews the session in each of its partitions by reading its row with the Renew flag. A
// missing row means that the server has already ended it.
func (s *Session) heartbeat(ctx context.Context) error {
	s.mu.Lock()
	open := maps.Clone(s.open)
	s.mu.Unlock()
	for p, id := range open {
		resp, err := s.o.rows(ctx, p, &arion.RangeRequest{Lower: key.AppendNumbered(nil, 0, key.RowSession, uint64(id)), Renew: true})
		if err != nil {
			return err
		}
		if len(resp.Rows) == 0 {
			return ErrSessionEnded
		}
	}
	return nil
}

// SessionInfo describes a session of any client in one partition.
type SessionInfo struct {
	Partition int32
	ID        int64
	Identity  string
	Timeout   time.Duration
}

// Sessions gives those that are open. An error is the last it gives.
func (o *Ordered) Sessions(ctx context.Context) iter.Seq2[SessionInfo, error] {
	return func(yield func(SessionInfo, error) bool) {
		fail := func(err error) { yield(SessionInfo{}, err) }
		o.merge(ctx, key.AppendRow(nil, 0, key.RowSession), key.RowEnd(0, key.RowSession), func(p placement, row *arion.RangeRow) bool {
			if len(row.Key) != 8 || len(row.Value) < 4 {
				fail(&Error{Op: "sessions", Table: o.t.name, Partition: p.index, Kind: ErrProtocol})
				return false
			}
			timeout := time.Duration(binary.BigEndian.Uint32(row.Value)) * time.Millisecond
			return yield(SessionInfo{p.index, int64(binary.BigEndian.Uint64(row.Key)), string(row.Value[4:]), timeout}, nil)
		}, fail)
	}
}

// EndSession closes a session that Sessions gave, and deletes what it owns. Its client learns of
// that at its next heartbeat only. One that has ended is ErrNotFound.
func (o *Ordered) EndSession(ctx context.Context, s SessionInfo) error {
	routing, err := o.t.routing(ctx)
	if err != nil {
		return err
	}
	if s.Partition < 0 || s.Partition >= routing.Count {
		return invalid("end session", o.t.name, "partition %d does not exist: the table has %d partitions", s.Partition,
			routing.Count)
	}
	_, err = o.update(ctx, placement{s.Partition, routing.Count}, kv.Step{Act: kv.ActCloseSession, Session: s.ID})
	return err
}

// Lock is a record that only one session owns at a time.
type Lock struct {
	o *Ordered
	s *Session
	// Key names the lock. Version is a fencing token: it grows with each owner, so a resource that
	// remembers the highest one it has seen can reject requests from earlier owners.
	Key     string
	Version int64
}

// lockPause is how often somebody looks whether a lock is free.
const lockPause = 100 * time.Millisecond

// Lock waits until the record is this session's. Its value is for others to read: that of an
// election is who was elected. After IsUnknownOutcome the session may own the record: close it.
//
// Waiters poll, so the lock is not granted in order of arrival. It is not reentrant.
func (s *Session) Lock(ctx context.Context, k string, value []byte) (*Lock, error) {
	t := time.NewTicker(lockPause)
	defer t.Stop()
	for {
		_, err := s.o.Get(ctx, k) // a put that is refused would cost a log entry each time
		if errors.Is(err, ErrNotFound) {
			var version int64
			o := s.o.pinned() // in another table, the same version may be another owner's
			if version, err = o.Put(ctx, k, value, IfNew, OwnedBy(s)); err == nil {
				return &Lock{o: o, s: s, Key: k, Version: version}, nil
			}
		}
		if err != nil && !errors.Is(err, ErrVersion) {
			return nil, err
		}
		select {
		case <-t.C:
		case <-s.done:
			return nil, ErrSessionEnded
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Lost is closed when the lock may be another's, because the session has ended.
func (l *Lock) Lost() <-chan struct{} { return l.s.done }

// Unlock gives it to the next one. ErrVersion and ErrNotFound say that it was lost before.
func (l *Lock) Unlock(ctx context.Context) error { return l.o.Delete(ctx, l.Key, IfVersion(l.Version)) }

// Election lets one of several sessions lead.
type Election struct {
	o   *Ordered
	key string
}

// Election is a handle on the election that a key names.
func (o *Ordered) Election(k string) Election { return Election{o, k} }

// Campaign waits until the session is elected. It leads until the lock is unlocked or lost.
func (e Election) Campaign(ctx context.Context, s *Session, value []byte) (*Lock, error) {
	return s.Lock(ctx, e.key, value)
}

// Leader is the record of whoever was elected; ErrNotFound if nobody is.
func (e Election) Leader(ctx context.Context) (OrderedRecord, error) { return e.o.Get(ctx, e.key) }
