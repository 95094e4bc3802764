package oxia

import (
	"context"
	"sync"

	"github.com/arionkv/arion/internal/wait"
)

// lookouts watch other servers, each with one goroutine for all who depend on it. The zero value is ready
// for use.
type lookouts struct {
	mu  sync.Mutex
	all map[string]*lookout // by address
}

// lookout is the watch on one server.
type lookout struct {
	address string
	lost    chan struct{} // closed when the watch has ended
	stop    context.CancelFunc
	users   int // guarded by lookouts.mu
}

// join returns the lookout of a server, which the caller must leave. If there is none, it starts one with
// awaitLoss, which must return when the server is lost or its context ends.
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

// leave ends the watch if nobody else has joined it.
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
