package backups

import (
	"context"
	"sync"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// placeLocks keep backups and garbage collection apart in each place, because a new backup may reuse files that no
// manifest names. A collection that waits holds up no backup. The zero value is ready.
type placeLocks struct {
	mu   sync.Mutex
	held map[string]lockMode // by each of store.Identities, the sum over the holders
}

type lockMode int

const (
	shared    lockMode = 1  // for a backup
	exclusive lockMode = -1 // for a collection
)

// lockPoll is shorter than the pause between two backups of a plan, which is at least a round.
const lockPoll = round / 4

// lock waits for the lock of a place that has been claimed, until ctx ends.
func (l *placeLocks) lock(ctx context.Context, at store.Store, mode lockMode) (unlock func(), err error) {
	names, err := store.Identities(ctx, at)
	if err != nil {
		return nil, err
	}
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
