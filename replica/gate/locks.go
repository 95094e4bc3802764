package gate

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/shard"
)

// A transaction may have committed although its changes are still in a lock. A read that finds such a lock goes on
// once the lock has ended, or once its monitor has said that it is not committed. It need not look again: a lock that
// is taken later belongs to a transaction that commits after the read began.

// What a Resolver is told of the transactions in a shard.
type (
	// Attempt names an attempt at a transaction.
	Attempt = apply.Attempt
	// Lock is a lock on a hash key.
	Lock = shard.Lock
	// Abandoned is what coordinators have left unfinished.
	Abandoned = shard.Abandoned
)

// Resolver finds out about the transactions of other shards.
type Resolver interface {
	// Uncommitted reports whether the lock's transaction was not committed at some time during the call. If it was
	// committed, the lock is rolled forward.
	Uncommitted(ctx context.Context, table int32, l *Lock) bool
}

// SetResolver must be called before the first transaction.
func (g *Gate) SetResolver(r Resolver) { g.resolver.Store(&r) }

const (
	// lockPatience is for how long a read waits before it asks the monitor. Most locks end far sooner.
	lockPatience = 50 * time.Millisecond
	// askTimeout bounds one question, and maxLockWait the wait of a read that has no deadline.
	askTimeout  = time.Second
	maxLockWait = 5 * time.Second
)

// heldUp reports whether locks have kept a read from running now, in which case the Pass must not be used any more.
func (p *Pass) heldUp() bool {
	if !p.replica.HasLocks() || p.Stale || p.resolved == p.replica {
		return false
	}
	var hashKey []byte
	if p.Op.Point() {
		_, hashKey, _, _ = key.DecodeStored(p.key)
	} else if !p.takeQuery() {
		return true
	} else if q, ok := p.query.(*kv.Select); ok && (q.Mode == kv.SelectProgress || q.Mode == kv.SelectPlan) {
		return false // it reads no record
	} else if want := kv.WantOf(p.query); want != nil {
		hashKey = want.HashKey
	}
	locks := p.replica.WriteLocks(hashKey)
	switch {
	case len(locks) == 0:
	case p.anyReplica() && !p.replica.Leading(): // the transaction may have committed long ago
		p.refuse(kv.ErrNotLeader)
	default:
		p.freshAt = nil
		p.replica.HurryRolls()
		go p.resolve(locks)
	}
	return len(locks) > 0
}

// resolve submits the read again when the locks allow it. That takes it through the read barrier once more: a monitor
// that is gone says "not committed" too, and a former leader may have missed the roll.
func (p *Pass) resolve(locks []Lock) {
	defer panics.Contain("read", p.abort)
	deadline := p.Deadline
	if deadline.IsZero() {
		deadline = p.begin.Add(maxLockWait)
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	askAt, uncommitted, resolved := time.Now().Add(lockPatience), map[uint64]bool{}, p.replica
	for len(locks) > 0 && resolved != nil {
		l := &locks[0]
		if uncommitted[l.ID] {
			locks = locks[1:]
			continue
		}
		select {
		case <-l.Ended():
			if locks = locks[1:]; l.Lost() {
				resolved = nil
			}
		case <-time.After(time.Until(askAt)):
			if !p.replica.Leading() {
				p.failed(kv.ErrNotLeader)
				return
			}
			if uncommitted[l.ID] = p.gate.uncommitted(ctx, p.table.ID, l); !uncommitted[l.ID] {
				askAt = time.Now().Add(lockPatience)
			}
		case <-ctx.Done():
			p.refuse(kv.ErrContended)
			return
		case <-p.gate.closing:
			p.refuse(kv.ErrNotLeader)
			return
		}
	}
	p.resolved = resolved
	p.resume()
}

// resume submits a read again that has waited in no queue.
func (p *Pass) resume() {
	p.admitted, p.barrier = time.Now(), time.Time{}
	p.submit(false)
}

func (g *Gate) uncommitted(ctx context.Context, table int32, l *Lock) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r := g.resolver.Load()
	return r != nil && (*r).Uncommitted(ctx, table, l)
}
