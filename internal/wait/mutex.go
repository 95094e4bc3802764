package wait

import "sync"

// Mutex is a lock that may be held while waiting for the network or a timer. The zero value is unlocked.
//
// Under testing/synctest, the fake clock does not advance while a goroutine is blocked on a sync.Mutex, so a
// holder that waits for a timer would never unlock it. Blocking on this lock allows the clock to advance.
type Mutex struct {
	mu       sync.Mutex
	unlocked sync.Cond
	held     bool
}

// Lock blocks until the lock is available, and acquires it.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.unlocked.L == nil {
		m.unlocked.L = &m.mu
	}
	for m.held {
		m.unlocked.Wait()
	}
	m.held = true
}

// Unlock releases the lock, which must be held.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.held {
		panic("wait: unlock of an unlocked Mutex")
	}
	m.held = false
	m.unlocked.Signal()
}
