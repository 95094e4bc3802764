// Package socket reads and writes sockets without waiting, which net.Conn cannot.
package socket

import (
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/spareproc"
)

// A goroutine that waits for a socket lets its processor sleep, and waking one takes
// 30 us on a virtual machine, several times what a get takes. So while one caller
// asks again as soon as it is answered, both ends look at their socket for a moment
// before they wait.
const (
	// spinFor bounds the polling. It leaves time for a peer that first has to be woken itself.
	spinFor = 100 * time.Microsecond
	// maxPause is the largest number of reads that skip polling after it has found nothing.
	maxPause = 1 << 10
)

// manyProcessors tells that polling takes no time from the peer. Go gives a container with a quota
// of one processor a GOMAXPROCS of 2, so it takes more than that, or all processors of the machine.
var manyProcessors = runtime.NumCPU() > 1 && runtime.GOMAXPROCS(0) >= min(3, runtime.NumCPU())

// Spinners are the connections of one server or client. Whoever has more than one busy
// connection has no processor to spare, so only the one that was read last may spin.
type Spinners struct{ last atomic.Pointer[Spinner] }

// Spinner reads one connection, on one goroutine.
type Spinner struct {
	all         *Spinners
	direct      *Direct
	pause, left int // waits to go without: after the last failure, from now on
}

// New reads nc.
func (all *Spinners) New(nc net.Conn) *Spinner {
	return &Spinner{all: all, direct: NewReader(nc)}
}

// Read reads from the connection. hope says that data is expected at once. The socket is then
// polled for up to spinFor before the goroutine parks, unless another connection was read in
// between, the machine has one processor, TLS is in use, or recent polls were in vain.
func (s *Spinner) Read(b []byte, hope bool) (int, error) {
	spareproc.Served()
	alone := s.all.last.Load() == s
	if !alone {
		s.all.last.Store(s)
	}
	if hope && alone && manyProcessors && s.direct.Usable() && s.due() {
		n := s.spin(b)
		s.ended(n > 0)
		if n > 0 {
			return n, nil
		}
	}
	return s.direct.Read(b)
}

// Alone reports whether a processor is likely to be idle: there are several, and no other
// connection has begun a read since this one.
func (s *Spinner) Alone() bool { return manyProcessors && s.all.last.Load() == s }

func (s *Spinner) due() bool {
	if s.left == 0 {
		return true
	}
	s.left--
	return false
}

// ended backs off exponentially: after each failure in a row, 1, 3, 7 and so on reads skip polling.
func (s *Spinner) ended(found bool) {
	if found {
		s.pause = 0
		return
	}
	s.pause = min(2*s.pause+1, maxPause)
	s.left = s.pause
}

// spin gives 0 when nothing came. Others run between two looks.
func (s *Spinner) spin(b []byte) int {
	for begun := time.Now(); time.Since(begun) < spinFor; runtime.Gosched() {
		if n := s.direct.Do(b); n > 0 {
			return n
		}
	}
	return 0
}
