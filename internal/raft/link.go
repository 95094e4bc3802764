package raft

import (
	"context"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/internal/wait"
)

// Fault interferes with outgoing messages in tests: it may sleep, and messages for which it returns
// false are lost. to is the raft address of the peer.
type Fault func(to string) bool

// A peer is reached over two connections, so that large entries hold up no heartbeats and no votes.
const (
	laneControl = iota
	laneEntries
	lanes
)

const (
	// maxQueuedBytes bounds what waits for one connection. Beyond it, messages are dropped, and raft
	// sends them again. The core limits what one group can take up of it.
	maxQueuedBytes = 64 << 20
	// maxDirectBytes is the most that a goroutine with other work writes to a socket itself.
	maxDirectBytes = 64 << 10
	// maxIdleBuffer is the largest buffer that a link keeps.
	maxIdleBuffer = 2 << 20
	// redialPause is the pause after a failed dial. It is short, because a peer that has just restarted
	// may be needed for an election.
	redialPause = 50 * time.Millisecond
)

// links are the host's outgoing connections.
type links struct {
	host *Host

	mu     sync.RWMutex
	peers  map[Target]*[lanes]link
	closed bool
	// life ends when the host closes.
	life context.Context
	end  context.CancelFunc
}

// add queues a message, and notes in b that its link has to be flushed. A message for a host whose
// address is not known yet is dropped.
func (ls *links) add(b *batch, e *core.Envelope) {
	peer := ls.to(e.Target)
	if peer == nil {
		return
	}
	l := &peer[laneControl]
	if e.Kind == proto.MsgAppend || e.Kind == proto.MsgAppendReply {
		l = &peer[laneEntries]
	}
	if l.add(&e.Message, b) && !slices.Contains(b.links, l) {
		b.links = append(b.links, l)
	}
}

func (ls *links) to(target Target) *[lanes]link {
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
		ls.peers = map[Target]*[lanes]link{}
		ls.life, ls.end = context.WithCancel(context.Background())
	}
	peer = new([lanes]link)
	for i := range peer {
		peer[i].host, peer[i].target, peer[i].life = ls.host, target, ls.life
	}
	ls.peers[target] = peer
	return peer
}

func (ls *links) close() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed = true; ls.end != nil {
		ls.end()
	}
	ls.peers = nil
}

// link carries messages to one peer, over one connection that it dials as needed. It has no goroutine
// of its own: a worker writes whatever the caller of flush cannot write at once.
type link struct {
	host   *Host
	target Target
	life   context.Context

	mu sync.Mutex
	// buf has the frames that wait. The last one, from start, takes further messages while open is set.
	buf   []byte
	start int
	open  bool
	// listed is the last batch that has added to buf.
	listed *batch
	// writing is set while a worker owns conn and spare.
	writing bool
	conn    *outbound
	// torn is set if the start of buf continues a frame that conn has taken in part.
	torn  bool
	spare []byte
}

// outbound is a connection to a peer.
type outbound struct {
	net.Conn
	direct  *socket.Direct
	address string
	// generation is that of the address book when address was last looked up.
	generation uint64
	// life ends when either side closes. A write would succeed once more, and its messages be lost.
	life  context.Context
	close context.CancelFunc
}

// add reports whether b may not know yet that it has to flush the link.
func (l *link) add(m *proto.Message, b *batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.buf) > maxQueuedBytes {
		return false
	}
	if len(l.buf)-l.start >= fullFrame {
		l.sealLocked()
	}
	if !l.open {
		l.start, l.open, l.buf = len(l.buf), true, beginFrame(l.buf)
	}
	l.buf = m.AppendTo(l.buf)
	listed := l.listed == b
	l.listed = b
	return !listed
}

func (l *link) sealLocked() {
	if l.open {
		endFrame(l.buf[l.start:])
		l.open = false
	}
}

// flush gets the waiting messages on their way without blocking.
func (l *link) flush(direct bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listed = nil
	if l.writing || len(l.buf) == 0 {
		return
	}
	if direct && len(l.buf) <= maxDirectBytes && l.host.o.Fault == nil && l.usable() && l.conn.direct.Usable() {
		l.sealLocked()
		n := l.conn.direct.Do(l.buf)
		if l.buf = l.buf[:copy(l.buf, l.buf[n:])]; len(l.buf) == 0 {
			return
		}
		l.torn = n > 0
	}
	l.writing = true
	l.host.workers.run(func() {
		if !direct {
			runtime.Gosched() // other groups are about to add their messages
		}
		l.writeQueued()
	})
}

// usable reports whether there is a connection, and it leads to the peer's present address.
func (l *link) usable() bool {
	c := l.conn
	if c == nil || c.life.Err() != nil {
		return false
	}
	if generation := l.host.book.generation.Load(); generation != c.generation {
		if c.generation = generation; l.host.book.Lookup(l.target) != c.address {
			c.close()
			return false
		}
	}
	return true
}

// writeQueued writes until nothing waits. What cannot be written is lost.
func (l *link) writeQueued() {
	for {
		buf, torn := l.take()
		if buf == nil {
			return
		}
		switch fault := l.host.o.Fault; {
		case fault != nil && !fault(l.host.book.Lookup(l.target)):
		case !l.usable() && (torn || !l.connect()):
		case writeSteps(l.conn, buf, ioTimeout) != nil:
			l.conn.close()
		}
		if cap(buf) <= maxIdleBuffer {
			l.spare = buf[:0]
		}
	}
}

// take returns the waiting frames. If there are none, it returns nil and the worker ends.
func (l *link) take() (buf []byte, torn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writing = len(l.buf) > 0; !l.writing {
		return nil, false
	}
	l.sealLocked()
	buf, torn = l.buf, l.torn
	l.buf, l.spare, l.torn = l.spare, nil, false
	return buf, torn
}

// connect replaces the connection, or pauses if the peer cannot be reached.
func (l *link) connect() bool {
	h := l.host
	generation := h.book.generation.Load() // before the lookup, so that a change in between is seen later
	address := h.book.Lookup(l.target)
	conn, err := h.port.dial(l.life, address, kindMessages)
	if err != nil {
		if l.life.Err() == nil {
			h.quiet.Log(h.log.WithError(err).WithField("peer", address), logrus.WarnLevel, address,
				"another server's raft port cannot be reached, so its replicas fall behind until it is back")
		}
		wait.Sleep(l.life, redialPause)
		return false
	}
	c := &outbound{Conn: conn, direct: socket.NewWriter(conn), address: address, generation: generation}
	c.life, c.close = context.WithCancel(l.life)
	context.AfterFunc(c.life, func() { _ = socket.Raw(conn).Close() })
	h.workers.run(func() {
		defer c.close()
		_, _ = io.Copy(io.Discard, conn) // a peer sends nothing, so this ends with the connection
	})
	l.conn = c
	return true
}
