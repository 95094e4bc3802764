package oxia

import (
	"context"
	"sync"

	"github.com/arionkv/arion/internal/wait"
)

// lookouts monitors other servers for failure. Each server is monitored by one goroutine, which all
// interested callers share. The zero value is ready to use.
type lookouts struct {
	mu  sync.Mutex
	all map[string]*lookout // by address
}

// lookout monitors one server.
type lookout struct {
	address string
	lost    chan struct{} // closed when the server fails or monitoring stops
	stop    context.CancelFunc
	users   int // guarded by lookouts.mu
}

// join returns the lookout for a server. The caller must release it with leave. If the server is not
// monitored yet, join starts a goroutine that runs awaitLoss, which must return when the server fails or its
// context is done.
func (ls *lookouts) join(address string, awaitLoss func(ctx context.Context, address string)) *lookout {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.all[address]
	if l == nil || wait.IsClosed(l.lost) {
		ctx, stop := context.WithCancel(context.Background())
		l = &lookout{address: address, lost: make(chan struct{}), stop: stop}
		if ls.all == nil {
			ls.all = map[string]*lookout{}
		}
		ls.all[address] = l
		go func() {
			defer close(l.lost)
			awaitLoss(ctx, address)
		}()
	}
	l.users++
	return l
}

// leave releases a lookout. Monitoring stops when its last user has left.
func (ls *lookouts) leave(l *lookout) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l.users--; l.users > 0 {
		return
	}
	if l.stop(); ls.all[l.address] == l {
		delete(ls.all, l.address)
	}
}
