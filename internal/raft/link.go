package raft

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/internal/wait"
)

// Fault injects faults into outgoing messages in tests. It may sleep to delay them, and returns false to drop
// them. to is the peer's raft address.
type Fault func(to string) bool

// Each peer has two connections (lanes), so that large log entries do not delay control messages.
const (
	laneControl = iota
	laneEntries
	lanes
)

const (
	// maxQueuedBytes limits the bytes queued for one connection. Further messages are dropped, and raft resends
	// them. The core limits how much of the queue one group can use.
	maxQueuedBytes = 64 << 20
	// writeBytes is the size at which a socket write stops taking further entries, and also the limit on unsent
	// data in the kernel. Anything beyond it is queued fairly by table, so a lightly loaded table waits for
	// about this many bytes.
	writeBytes = 256 << 10
	// maxDirectBytes is the maximum size that a caller writes to the socket inline, rather than handing it to a
	// worker.
	maxDirectBytes = 64 << 10
	// maxIdleBuffer is the size of the largest buffer that a link keeps for reuse.
	maxIdleBuffer = 2 << 20
	// redialPause is the delay after a failed dial. It is short, because a peer that has just restarted may be
	// needed for an election.
	redialPause = 50 * time.Millisecond
	// unacknowledgedTimeout is the TCP user timeout. It detects dead connections to servers of earlier
	// releases, which send no receipts.
	unacknowledgedTimeout = 3 * time.Second
	// suspectPeriod is how long delivering returns false for a peer after a connection to it timed out.
	suspectPeriod = 5 * time.Second
)

// links holds the host's outgoing connections.
type links struct {
	host *Host

	mu     sync.RWMutex
	peers  map[Target]*peerLinks
	closed bool
	// life is cancelled when the host closes.
	life context.Context
	end  context.CancelFunc
}

// peerLinks holds the links to one peer.
type peerLinks struct {
	host   *Host
	target Target
	life   context.Context
	lane   [lanes]link
	// silentAt is the last time that a connection to the peer timed out, or nil.
	silentAt atomic.Pointer[time.Time]
}

// add queues a message for sending, and adds the message's link to the links that batch b must flush. The table
// argument identifies the table whose group sends the message. The message is dropped if the destination's
// address is not known yet.
func (ls *links) add(b *batch, table uint64, e *core.Envelope) {
	peer := ls.to(e.Target)
	if peer == nil {
		return
	}
	l := &peer.lane[laneControl]
	if e.Kind == proto.MsgAppend {
		l = &peer.lane[laneEntries]
	}
	if l.add(table, &e.Message, b) && !slices.Contains(b.links, l) {
		b.links = append(b.links, l)
	}
}

func (ls *links) to(target Target) *peerLinks {
	ls.mu.RLock()
	peer := ls.peers[target]
	ls.mu.RUnlock()
	if peer != nil || ls.host.book.Lookup(target) == "" {
		return peer
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if peer = ls.peers[target]; peer != nil || ls.closed {
		return peer
	}
	if ls.peers == nil {
		ls.peers = map[Target]*peerLinks{}
		ls.life, ls.end = context.WithCancel(context.Background())
	}
	peer = &peerLinks{host: ls.host, target: target, life: ls.life}
	for i := range peer.lane {
		peer.lane[i].peerLinks = peer
	}
	ls.peers[target] = peer
	return peer
}

// delivering reports whether log entries are in flight to a peer and the peer is still acknowledging the bytes
// that it receives. For a short time after a connection to the peer has timed out, the result is always false.
// Otherwise a faulty connection that stalls at every large message would appear to work, because a few bytes are
// acknowledged after each reconnect.
func (ls *links) delivering(target Target) bool {
	peer := ls.to(target)
	if peer == nil {
		return false
	}
	if at := peer.silentAt.Load(); at != nil && time.Since(*at) < suspectPeriod {
		return false
	}
	c := peer.lane[laneEntries].conn.Load()
	return c != nil && c.life.Err() == nil && c.confirms() && c.owed() && c.silence.Load() < linkTimeoutRounds/2
}

// suspect records that a connection to the peer has timed out. The peer may have moved to another address, so
// suspect also closes all idle connections to the peer. Otherwise each of those connections would have to time
// out separately when it is next used.
func (p *peerLinks) suspect() {
	p.silentAt.Store(new(time.Now()))
	for i := range p.lane {
		if c := p.lane[i].conn.Load(); c != nil && !c.owed() {
			c.close(nil)
		}
	}
}

func (ls *links) close() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed = true; ls.end != nil {
		ls.end()
	}
	ls.peers = nil
}

// link sends messages to one peer over a single connection, which it dials on demand. It has no dedicated
// goroutine: a worker writes whatever the caller of flush cannot write immediately.
type link struct {
	*peerLinks
	conn atomic.Pointer[outbound] // nil until the first dial

	mu sync.Mutex
	// buf holds the queued frames. The last frame begins at start, and accepts more messages while open is set.
	buf   []byte
	start int
	open  bool
	// waiting holds the append messages that arrived while buf was full.
	waiting overload.Turns[proto.Message]
	// listed is the last batch that added a message to buf.
	listed *batch
	// writing is set while a worker owns conn and spare.
	writing bool
	// torn is set if buf starts with the remainder of a frame that was partially written to conn.
	torn  bool
	spare []byte
}

// add queues message m, or drops it if the queue is full. Batch b keeps a list of links to flush. The result is
// true if the message was queued and this link may not be on that list yet.
func (l *link) add(table uint64, m *proto.Message, b *batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(l.buf) > maxQueuedBytes, l.waiting.Cost() > maxQueuedBytes && l.waiting.Heavy(table):
		return false
	case m.Kind == proto.MsgAppend && (len(l.buf) >= writeBytes || !l.waiting.Empty()):
		l.waiting.Add(table, *m, weightOf(m.Entries), time.Time{})
	default:
		l.encodeLocked(m)
	}
	listed := l.listed == b
	l.listed = b
	return !listed
}

// weightOf estimates the size in bytes of a message or log write that contains the entries.
func weightOf(entries []proto.Entry) int {
	const header = 64
	bytes := header
	for i := range entries {
		bytes += proto.EntryOverhead + len(entries[i].Cmd)
	}
	return bytes
}

func (l *link) encodeLocked(m *proto.Message) {
	if len(l.buf)-l.start >= fullFrame {
		l.sealLocked()
	}
	if !l.open {
		l.start, l.open, l.buf = len(l.buf), true, beginFrame(l.buf)
	}
	l.buf = m.AppendTo(l.buf)
}

func (l *link) sealLocked() {
	if l.open {
		endFrame(l.buf[l.start:])
		l.open = false
	}
}

// flush starts sending the queued messages. It does not block.
func (l *link) flush(direct bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listed = nil
	if l.writing || len(l.buf) == 0 {
		return
	}
	if c := l.conn.Load(); direct && len(l.buf) <= maxDirectBytes && l.host.o.Fault == nil && l.usable() && c.direct.Usable() {
		l.sealLocked()
		n := c.direct.Do(l.buf)
		c.sent.Add(uint64(n))
		if l.buf = l.buf[:copy(l.buf, l.buf[n:])]; len(l.buf) == 0 {
			return
		}
		l.torn = n > 0
	}
	l.writing = true
	l.host.workers.Go(func() {
		if !direct {
			runtime.Gosched() // let other groups add their messages first
		}
		l.writeQueued()
	})
}

// usable reports whether the link has an open connection to the peer's current address.
func (l *link) usable() bool {
	c := l.conn.Load()
	if c == nil || c.life.Err() != nil {
		return false
	}
	if generation := l.host.book.generation.Load(); generation != c.generation {
		if c.generation = generation; l.host.book.Lookup(l.target) != c.address {
			c.close(nil)
			return false
		}
	}
	return true
}

// writeQueued writes until the queue is empty. Messages that cannot be written are dropped.
func (l *link) writeQueued() {
	for {
		buf, torn := l.take()
		if buf == nil {
			return
		}
		switch fault := l.host.o.Fault; {
		case fault != nil && !fault(l.host.book.Lookup(l.target)):
		case !l.usable() && (torn || !l.redial()), l.write(buf) != nil:
			l.dropWaiting()
		}
		if cap(buf) <= maxIdleBuffer {
			l.spare = buf[:0]
		}
	}
}

// take removes the queued frames and returns them. If there are none, it returns nil, and the goroutine that
// writes to the link must exit.
func (l *link) take() (buf []byte, torn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.buf) < writeBytes {
		l.waiting.Take(writeBytes-len(l.buf), maxIdleBuffer, time.Time{}, func(m proto.Message) { l.encodeLocked(&m) })
	}
	if l.writing = len(l.buf) > 0; !l.writing {
		return nil, false
	}
	l.sealLocked()
	buf, torn = l.buf, l.torn
	l.buf, l.spare, l.torn = l.spare, nil, false
	return buf, torn
}

// write sends buf to the peer. It needs no timeout, because receipts distinguish a slow peer from a dead one.
func (l *link) write(buf []byte) error { return l.conn.Load().send(buf, 0) }

// dropWaiting discards the queued appends after a failed write. The peer would reject them, because earlier
// appends were lost.
func (l *link) dropWaiting() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = overload.Turns[proto.Message]{}
}

// redial replaces the connection. If the peer is unreachable, it sleeps for redialPause and returns false.
func (l *link) redial() bool {
	c, err := l.connect(l.life, kindMessages, linkTimeoutRounds)
	if err != nil {
		if h, address := l.host, l.host.book.Lookup(l.target); l.life.Err() == nil {
			h.quiet.Log(h.log.WithError(err).WithField("peer", address), logrus.WarnLevel, address,
				"cannot reach another server's raft port; its replicas will fall behind until it is reachable again")
		}
		wait.Sleep(l.life, redialPause)
		return false
	}
	socket.LimitUnsent(c.Conn, writeBytes)
	l.conn.Store(c)
	return true
}
