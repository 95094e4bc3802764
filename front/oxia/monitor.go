package oxia

import (
	"context"
	"sync"

	"github.com/arionkv/arion/internal/wait"
)

// serverMonitors detects the failure of other servers. Each server is monitored by one goroutine, which all
// interested callers share. The zero value is ready to use.
type serverMonitors struct {
	mu  sync.Mutex
	all map[string]*serverMonitor // by address
}

// A serverMonitor waits for one server to fail.
type serverMonitor struct {
	address string
	lost    chan struct{} // closed when the server fails or monitoring stops
	stop    context.CancelFunc
	users   int // guarded by serverMonitors.mu
}

// join returns the monitor for a server. The caller must release it with leave. If the server is not
// monitored yet, join starts a goroutine that runs awaitLoss, which must return when the server fails or its
// context is done.
func (ms *serverMonitors) join(address string, awaitLoss func(ctx context.Context, address string)) *serverMonitor {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m := ms.all[address]
	if m == nil || wait.IsClosed(m.lost) {
		ctx, stop := context.WithCancel(context.Background())
		m = &serverMonitor{address: address, lost: make(chan struct{}), stop: stop}
		if ms.all == nil {
			ms.all = map[string]*serverMonitor{}
		}
		ms.all[address] = m
		go func() {
			defer close(m.lost)
			awaitLoss(ctx, address)
		}()
	}
	m.users++
	return m
}

// leave releases a monitor. Monitoring stops when its last user has left.
func (ms *serverMonitors) leave(m *serverMonitor) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m.users--
	if m.users > 0 {
		return
	}
	m.stop()
	if ms.all[m.address] == m {
		delete(ms.all, m.address)
	}
}
