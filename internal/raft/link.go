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

// Fault interferes with outgoing messages in tests: it may sleep, and messages for which it returns
// false are lost. to is the raft address of the peer.
type Fault func(to string) bool

// A peer is reached over two connections, so that large entries hold up no other message.
const (
	laneControl = iota
	laneEntries
	lanes
)

const (
	// maxQueuedBytes bounds what waits for one connection. Beyond it, messages are dropped, and raft
	// sends them again. The core limits what one group can take up of it.
	maxQueuedBytes = 64 << 20
	// writeBytes is the size from which a write takes no further entries, and the most that the system holds
	// unsent. Tables take turns for all that comes after, so this is what a light one waits for.
	writeBytes = 256 << 10
	// maxDirectBytes is the most that a goroutine with other work writes to a socket itself.
	maxDirectBytes = 64 << 10
	// maxIdleBuffer is the largest buffer that a link keeps.
	maxIdleBuffer = 2 << 20
	// redialPause is the pause after a failed dial. It is short, because a peer that has just restarted
	// may be needed for an election.
	redialPause = 50 * time.Millisecond
	// unacknowledgedTimeout ends a connection to an earlier release, which sends no receipts, when TCP gets nowhere.
	unacknowledgedTimeout = 3 * time.Second
	// suspicion is how long a peer's links do not count as delivering after one has been given up.
	suspicion = 5 * time.Second
)

// links are the host's outgoing connections.
type links struct {
	host *Host

	mu     sync.RWMutex
	peers  map[Target]*peerLinks
	closed bool
	// life ends when the host closes.
	life context.Context
	end  context.CancelFunc
}

// peerLinks are the links to one peer.
type peerLinks struct {
	host   *Host
	target Target
	life   context.Context
	lane   [lanes]link
	// former is set if the peer's latest hello was that of a release without receipts.
	former atomic.Bool
	// silentAt is when a connection to it was last given up, or nil.
	silentAt atomic.Pointer[time.Time]
}

// add queues a message of a table, and notes in b that its link has to be flushed. A message for a host whose
// address is not known yet is dropped.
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

// greeted notes whether a peer that has dialled this host sends receipts. It reports whether the peer is known.
func (ls *links) greeted(from Target, receipts bool) bool {
	peer := ls.to(from)
	if peer != nil {
		peer.former.Store(!receipts)
	}
	return peer != nil
}

// delivering reports whether entries are on their way to a peer, and the peer keeps confirming them. A connection
// that stalls at its first large message confirms a little after each dial, which does not count.
func (ls *links) delivering(target Target) bool {
	peer := ls.to(target)
	if peer == nil {
		return false
	}
	if at := peer.silentAt.Load(); at != nil && time.Since(*at) < suspicion {
		return false
	}
	c := peer.lane[laneEntries].conn.Load()
	return c != nil && c.life.Err() == nil && c.confirms() && c.owed() && c.silence.Load() < linkPatience/2
}

// suspect is called when a connection has been given up. The peer may be gone from its address, so idle
// connections are closed too, rather than found dead one after the other when they are needed.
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

// link carries messages to one peer, over one connection that it dials as needed. It has no goroutine
// of its own: a worker writes whatever the caller of flush cannot write at once.
type link struct {
	*peerLinks
	conn atomic.Pointer[outbound] // nil until it is dialled

	mu sync.Mutex
	// buf has the frames that wait. The last one, from start, takes further messages while open is set.
	buf   []byte
	start int
	open  bool
	// waiting has the appends that came when buf was full.
	waiting overload.Turns[proto.Message]
	// listed is the last batch that has added to buf.
	listed *batch
	// writing is set while a worker owns conn and spare.
	writing bool
	// torn is set if the start of buf continues a frame that conn has taken in part.
	torn  bool
	spare []byte
}

// add reports whether b may not know yet that it has to flush the link.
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

// weightOf is about what a message or a save with these entries takes.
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

// flush gets the waiting messages on their way without blocking.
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
			runtime.Gosched() // other groups are about to add their messages
		}
		l.writeQueued()
	})
}

// usable reports whether there is a connection, and it leads to the peer's present address.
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

// writeQueued writes until nothing waits. What cannot be written is lost.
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

// take returns the waiting frames. If there are none, it returns nil and the worker ends.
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

// write has a time limit only if there are no receipts that tell a slow peer from a dead one.
func (l *link) write(buf []byte) error {
	c := l.conn.Load()
	if c.sendsReceipts() {
		return c.send(buf, 0)
	}
	return c.send(buf, ioTimeout)
}

// dropWaiting drops the appends behind those that were lost, which the peer would reject.
func (l *link) dropWaiting() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = overload.Turns[proto.Message]{}
}

// redial replaces the connection, or pauses if the peer cannot be reached.
func (l *link) redial() bool {
	c, err := l.connect(l.life, kindMessages, linkPatience)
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
