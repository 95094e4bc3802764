package wait

import "sync"

// Mutex is a lock that may be held while waiting for the network or a timer. The zero value is
// unlocked.
//
// Under testing/synctest, time stands still while a goroutine waits for a sync.Mutex, so a holder
// that needs time to pass never unlocks it. Waiting for this lock lets time pass.
type Mutex struct {
	mu       sync.Mutex
	unlocked sync.Cond
	held     bool
}

// Lock waits until the lock is free and takes it.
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

// Unlock frees the lock, which must be held.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.held {
		panic("wait: unlock of an unlocked Mutex")
	}
	m.held = false
	m.unlocked.Signal()
}
