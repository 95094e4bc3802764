package oxia

import (
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/mem"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
)

// grpc bounds the memory of each call, but not that of all: a connection has thousands of
// calls, each with half a request or an answer that nobody takes. So each connection has an
// account of what has arrived, what is decoded, and what waits to be sent (metered.go).
//
// A connection that holds more than is left waits: its large reads (reserve.go) and its requests.
// One that gives nothing back while others wait is cut off. What arrives cannot be made to
// wait, so beyond twice the budget the connection that holds most is cut off at once.
const (
	// stallTime is how long a connection may keep others waiting for its memory before reclaim
	// closes it. It is well below the timeouts of the clients that wait for that memory.
	stallTime = 3 * time.Second
	// reclaimEvery is the least time between two searches for stalled connections.
	reclaimEvery = 100 * time.Millisecond
	// logInterval is the least time between two lines about connections that are cut off.
	logInterval = 10 * time.Second
)

// memory tracks what all Oxia connections of a server hold. Each of its three budgets has the full
// limit.
type memory struct {
	limit int64
	bytes *admission.Budget
	// answers is the part of bytes that is reserved or encoded. Reads wait for this part only:
	// their requests are given back when they end.
	answers *admission.Budget
	// calls accounts for the fixed cost of open calls. It is separate because streams legitimately
	// stay open indefinitely and must not make their connection look stalled.
	calls *admission.Budget

	throttle *obs.Throttle

	mu        sync.Mutex // before that of an account
	accounts  map[*account]struct{}
	reclaimed time.Time
}

func newMemory(limit int64) *memory {
	return &memory{
		limit: limit, bytes: admission.NewBudget(limit), answers: admission.NewBudget(limit), calls: admission.NewBudget(limit),
		throttle: obs.NewThrottle(logInterval), accounts: map[*account]struct{}{},
	}
}

// account tracks the memory of one connection. Each change is also made to the shared budgets,
// which therefore hold the sums over all open accounts. It is safe for concurrent use.
type account struct {
	of  *memory
	cut func(held int64) // ends the connection; must not block

	decoded atomic.Int64 // the part of held that is requests under way
	served  atomic.Int32 // requests for which the client waits, because they are at the gate

	mu          sync.Mutex
	held, calls int64         // bytes
	answers     int64         // the part of held that is in memory.answers
	stalled     time.Duration // since it last gave something back, or held little; see reclaim
	closed      bool
}

func (m *memory) open(cut func(held int64)) *account {
	a := &account{of: m, cut: cut}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accounts[a] = struct{}{}
	return a
}

// close gives back all bytes. It is idempotent.
func (a *account) close() {
	a.of.mu.Lock()
	defer a.of.mu.Unlock()
	a.of.closeLocked(a)
}

// closeLocked releases the bytes of a and returns their number. Later changes of its balance are
// ignored, so calls that are still ending do not release them twice. m.mu must be held.
func (m *memory) closeLocked(a *account) (held int64) {
	delete(m.accounts, a)
	a.mu.Lock()
	defer a.mu.Unlock()
	held, a.held, a.closed = a.held, 0, true
	m.bytes.Add(-held)
	m.answers.Add(-a.answers)
	a.answers = 0
	return held
}

// add charges n bytes, or releases them if n is negative. It never refuses, but an overrun closes
// the largest connections, possibly this one. Neither a.mu nor memory.mu may be held.
func (a *account) add(n int) {
	if n == 0 {
		return
	}
	a.mu.Lock()
	if !a.closed {
		if n < 0 {
			a.stalled = 0
		}
		a.held += int64(n)
		a.of.bytes.Add(int64(n))
	}
	a.mu.Unlock()
	if n > 0 && a.of.overrun() {
		a.of.shed()
	}
}

// tryAnswer takes n bytes for an answer if they are free.
func (a *account) tryAnswer(n int) bool {
	a.mu.Lock()
	ok := !a.closed && a.of.answers.TryAcquire(a.answers, int64(n), true)
	if ok {
		a.answers += int64(n)
	}
	a.mu.Unlock()
	if ok {
		a.add(n)
	}
	return ok
}

// addAnswer is add for the bytes of answers.
func (a *account) addAnswer(n int) {
	if n == 0 {
		return
	}
	a.mu.Lock()
	if !a.closed {
		a.answers += int64(n)
		a.of.answers.Add(int64(n))
	}
	a.mu.Unlock()
	a.add(n)
}

// endRequest gives back the cost of a decoded request.
func (a *account) endRequest(cost int) {
	a.decoded.Add(-int64(cost))
	a.add(-cost)
}

func (a *account) balance() (held int64, closed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.held, a.closed
}

// fits reports whether the connection may take n more bytes, without reserving them. If not, it
// also triggers the search for stalled connections.
func (a *account) fits(n int) bool {
	held, closed := a.balance()
	if !closed && a.of.bytes.Fits(held, int64(n), true) {
		return true
	}
	a.of.reclaim(time.Now())
	return false
}

// overrun reports whether the hard limit is exceeded. However small the budget, that limit leaves
// room for two requests of the maximum size.
func (m *memory) overrun() bool { return m.bytes.Used() > 2*max(m.limit, 2*setting.LargestValue) }

// shed closes the connections that hold the most memory, largest first, until usage is within the
// hard limit.
func (m *memory) shed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.overrun() && len(m.accounts) > 0 {
		var largest *account
		var most int64
		for a := range m.accounts {
			if held, _ := a.balance(); largest == nil || held > most {
				largest, most = a, held
			}
		}
		largest.cut(m.closeLocked(largest))
	}
}

// reclaim closes connections that have held more than admission.Modest for stallTime without
// releasing anything, while memory was short. It is called by those who wait for memory, so
// an idle server cuts nobody off and needs no background goroutine.
//
// A slow server must not blame its clients. So time counts only in the steps of these calls, which
// are rare while the process is starved, and not while the server works on a request of the connection.
func (m *memory) reclaim(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	step := min(now.Sub(m.reclaimed), 2*reclaimEvery)
	if step < reclaimEvery {
		return
	}
	m.reclaimed = now
	for a := range m.accounts {
		if m.bytes.Tight() && a.served.Load() == 0 && a.stall(step) > stallTime {
			a.cut(m.closeLocked(a))
		}
	}
}

// stall adds to the time for which the connection has held much memory, and returns the sum.
func (a *account) stall(step time.Duration) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.held > admission.Modest {
		a.stalled += step
	}
	return a.stalled
}

// callBytes is about what a call costs, with its goroutine.
const callBytes = 12 << 10

// beginCall reports whether there is room for one more call. If so, endCall must follow.
func (a *account) beginCall() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.of.calls.TryAcquire(a.calls, callBytes, true) {
		return false
	}
	a.calls += callBytes
	return true
}

func (a *account) endCall() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls -= callBytes
	a.of.calls.Add(-callBytes)
}

// buffers has more sizes than the pool of grpc, which takes a megabyte for anything above 32 KB.
var buffers = mem.NewTieredBufferPool(2<<10, 4<<10, 8<<10, 16<<10, 32<<10, 64<<10, 128<<10, 256<<10, 512<<10, 1<<20, 2<<20)

// Get implements mem.BufferPool, for answers.
func (a *account) Get(length int) *[]byte {
	b := buffers.Get(length)
	a.addAnswer(cap(*b))
	return b
}

// Put implements mem.BufferPool: the answer is sent, or its call has ended.
func (a *account) Put(b *[]byte) {
	a.addAnswer(-cap(*b))
	buffers.Put(b)
}
