package backups

import (
	"context"
	"sync"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// placeLocks prevents backups and garbage collection from running concurrently at the same backup location,
// because a new backup may reuse files that no manifest references yet. A waiting collection does not block
// backups. The zero value is ready to use.
type placeLocks struct {
	mu   sync.Mutex
	held map[string]lockMode // sum of the holders' modes, keyed by each name from store.Identities
}

type lockMode int

const (
	shared    lockMode = 1  // held by a backup
	exclusive lockMode = -1 // held by a garbage collection
)

// lockPoll is the interval between attempts to take a lock. It is shorter than the gap between two backups of
// a plan, which is at least one scheduler round.
const lockPoll = round / 4

// lock waits until it has locked the backup location or ctx is done. The location must already have been
// claimed by this cluster.
func (l *placeLocks) lock(ctx context.Context, at store.Store, mode lockMode) (unlock func(), err error) {
	names, err := store.Identities(ctx, at)
	if err != nil {
		return nil, err
	}
	return l.lockNames(ctx, names, mode)
}

func (l *placeLocks) lockNames(ctx context.Context, names []string, mode lockMode) (unlock func(), err error) {
	for !l.tryLock(names, mode) {
		if !wait.Sleep(ctx, lockPoll) {
			return nil, ctx.Err()
		}
	}
	return func() { l.unlock(names, mode) }, nil
}

func (l *placeLocks) tryLock(names []string, mode lockMode) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		if held := l.held[name]; held == exclusive || (held != 0 && mode == exclusive) {
			return false
		}
	}
	if l.held == nil {
		l.held = map[string]lockMode{}
	}
	for _, name := range names {
		l.held[name] += mode
	}
	return true
}

func (l *placeLocks) unlock(names []string, mode lockMode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		l.held[name] -= mode
		if l.held[name] == 0 {
			delete(l.held, name)
		}
	}
}
