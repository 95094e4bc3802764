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

// A transaction may already be committed while its changes are still stored in a lock. A read that finds such
// a lock waits until the lock is released, or until the transaction's monitor reports that it has not
// committed. The read does not need to check for locks again afterwards: any later lock belongs to a
// transaction that commits after the read started.

// The types that describe a shard's transactions to a Resolver.
type (
	// An Attempt identifies one attempt to run a transaction.
	Attempt = apply.Attempt
	// Lock is a lock on a hash key.
	Lock = shard.Lock
	// Abandoned lists the transaction work that coordinators have left unfinished.
	Abandoned = shard.Abandoned
)

// A Resolver determines the status of transactions whose monitors are in other shards.
type Resolver interface {
	// Uncommitted reports whether the lock's transaction was uncommitted at some point during the call. If the
	// transaction has committed, Uncommitted rolls the lock forward.
	Uncommitted(ctx context.Context, table int32, l *Lock) bool
}

// SetResolver sets the gate's Resolver. It must be called before the first transaction.
func (g *Gate) SetResolver(r Resolver) { g.resolver.Store(&r) }

const (
	// lockWaitBeforeResolve is how long a read waits for a lock before it queries the transaction's monitor. Most locks
	// are released much sooner.
	lockWaitBeforeResolve = 50 * time.Millisecond
	// askTimeout is the timeout for one query of a transaction's monitor. maxLockWait is the longest that a
	// read without a deadline waits for locks.
	askTimeout  = time.Second
	maxLockWait = 5 * time.Second
)

// heldUp reports whether transaction locks prevent the read from running now. If so, the read has been
// deferred or rejected, and the caller must not use the Pass any more.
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
		return false // these modes read no records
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

// resolve waits until the given locks no longer block the read, and then resubmits the read.
//
// The read must pass the read barrier again. A transaction appears uncommitted once its monitor (the row that
// records its outcome) has been deleted, even if it did commit. If this replica has lost its leadership, it may
// not have applied that transaction's writes.
func (p *Pass) resolve(locks []Lock) {
	defer panics.Contain("read", p.abort)
	deadline := p.Deadline
	if deadline.IsZero() {
		deadline = p.begin.Add(maxLockWait)
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	askAt := time.Now().Add(lockWaitBeforeResolve)
	uncommitted, resolved := map[uint64]bool{}, p.replica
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
				askAt = time.Now().Add(lockWaitBeforeResolve)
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

// resume resubmits a read that has been waiting outside the queues.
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
