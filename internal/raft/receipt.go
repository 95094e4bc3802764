package raft

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/internal/wait"
)

// A connection can stay open without delivering anything: TCP retransmits for many minutes with exponential
// backoff, and a proxy may acknowledge bytes that it never forwards. The accepting side therefore sends
// receipts, and the dialling side closes a connection on which an expected receipt does not arrive. The
// receiver sends receipts as long as bytes arrive, however slowly, and also while it is too busy to read, so
// neither case is mistaken for a dead connection.

const (
	// receiptInterval is the interval between rounds. In each round, a host sends receipts and checks for
	// missing ones.
	receiptInterval = 500 * time.Millisecond
	// A connection is closed after this many rounds without a receipt. Counting rounds instead of time ensures
	// that a pause of this process is not mistaken for an unresponsive peer. Snapshots have a higher limit,
	// because they are expensive to restart.
	linkTimeoutRounds     = 4
	snapshotTimeoutRounds = 10
)

var errSilent = errors.New("the peer has not acknowledged the data sent to it")

// watched is a connection whose round method is called every receiptInterval. round must not block.
type watched interface{ round() }

// connections is the set of a host's open connections that send or expect receipts.
type connections struct{ all sync.Map }

func (cs *connections) add(c watched) (remove func()) {
	cs.all.Store(c, nil)
	return func() { cs.all.Delete(c) }
}

// watchConnections calls round on every connection each receiptInterval, until the host closes.
func (h *Host) watchConnections() {
	ticker := time.NewTicker(receiptInterval)
	defer ticker.Stop()
	for {
		select {
		case <-h.closing:
			return
		case <-ticker.C:
		}
		for c := range h.connections.all.Range {
			c.(watched).round()
		}
	}
}

// outbound is a connection that this host has dialled.
type outbound struct {
	net.Conn
	direct  *socket.Direct
	peer    *peerLinks
	address string
	// generation is the address book's generation when address was last looked up.
	generation uint64
	// life is cancelled when either side closes the connection. Without this check, one more write would
	// succeed and its messages would be lost.
	life  context.Context
	close context.CancelCauseFunc

	// sent and confirmed count the bytes sent and acknowledged since the hello.
	sent, confirmed atomic.Uint64
	// awaiting is set while a snapshot signal is expected. heard is set if a receipt has arrived since the last
	// round.
	awaiting, heard atomic.Bool
	// silence counts the consecutive rounds in which an expected receipt did not arrive.
	silence    atomic.Int32
	maxSilence int32
	signals    chan struct{}
}

// connect dials a peer at its current address. The connection is closed when ctx is done.
func (p *peerLinks) connect(ctx context.Context, kind byte, maxSilence int32) (*outbound, error) {
	h := p.host
	generation := h.book.generation.Load() // load before the lookup, so that a concurrent change is detected later
	address := h.book.Lookup(p.target)
	conn, err := h.port.dial(ctx, address, kind)
	if err != nil {
		return nil, err
	}
	c := &outbound{
		Conn: conn, direct: socket.NewWriter(conn), peer: p, address: address, generation: generation,
		maxSilence: maxSilence, signals: make(chan struct{}, 1),
	}
	c.sent.Store(uint64(frameHeader + len(h.self)))
	c.life, c.close = context.WithCancelCause(ctx)
	remove := h.connections.add(c)
	context.AfterFunc(c.life, func() {
		if remove(); errors.Is(context.Cause(c.life), errSilent) {
			socket.Discard(conn)
		}
		_ = socket.Raw(conn).Close()
	})
	h.workers.Go(func() { c.close(c.readReplies()) })
	return c, nil
}

// readReplies processes receipts and signals from the peer until the connection fails.
func (c *outbound) readReplies() error {
	in := bufio.NewReaderSize(c.Conn, 64)
	var count [8]byte
	for {
		kind, err := in.ReadByte()
		if err != nil {
			return err
		}
		if kind == replyNoRoom {
			return errNoRoom
		}
		if kind != replyReceipt {
			select {
			case c.signals <- struct{}{}:
			default:
			}
			continue
		}
		if _, err := io.ReadFull(in, count[:]); err != nil {
			return err
		}
		c.heard.Store(true)
		if c.confirmed.Swap(binary.BigEndian.Uint64(count[:])) == 0 {
			socket.SetUserTimeout(c.Conn, 0) // TCP's timeout cannot distinguish a busy receiver from a dead one
		}
	}
}

// send writes b. Unless timeout is 0, each chunk of ioStep bytes must be written within timeout.
func (c *outbound) send(b []byte, timeout time.Duration) (err error) {
	if c.sent.Add(uint64(len(b))); timeout == 0 {
		_, err = c.Write(b)
	} else {
		err = writeSteps(c.Conn, b, timeout)
	}
	if err != nil {
		c.close(err)
		return context.Cause(c.life)
	}
	return nil
}

// awaitSignal waits for the receiver of a snapshot to reply.
func (c *outbound) awaitSignal(timeout time.Duration) error {
	c.awaiting.Store(true)
	defer c.awaiting.Store(false)
	select {
	case <-c.signals:
		return nil
	case <-time.After(timeout):
		return context.DeadlineExceeded
	case <-c.life.Done():
	}
	if len(c.signals) > 0 { // the receiver closes right after its last signal
		return nil
	}
	return context.Cause(c.life)
}

// confirms reports whether the peer has sent at least one receipt on this connection.
func (c *outbound) confirms() bool { return c.confirmed.Load() > 0 }

func (c *outbound) owed() bool { return c.sent.Load() > c.confirmed.Load() || c.awaiting.Load() }

func (c *outbound) round() {
	if c.heard.Swap(false) || !c.owed() {
		c.silence.Store(0)
		return
	}
	if c.silence.Add(1) != c.maxSilence {
		return
	}
	h := c.peer.host
	c.close(errSilent)
	c.peer.suspect()
	h.metrics.silentConns.Inc()
	h.quiet.Log(h.log.WithField("peer", c.address), logrus.WarnLevel, "silent "+c.address,
		"a raft connection is not delivering data and will be re-established: the other server is hung, or the network "+
			"is dropping packets")
}

// receiver reads from an incoming connection and sends receipts on it.
type receiver struct {
	host *Host
	conn net.Conn
	from io.Reader

	received atomic.Uint64
	// reading is set while the connection's goroutine is blocked in Read. replying is set while a receipt is
	// being written.
	reading, replying atomic.Bool
	told              uint64 // byte count in the last receipt; used only by round

	writing wait.Mutex
}

func (r *receiver) Read(b []byte) (int, error) {
	r.reading.Store(true)
	n, err := r.from.Read(b)
	r.received.Add(uint64(n))
	r.reading.Store(false)
	return n, err
}

func (r *receiver) round() {
	received := r.received.Load()
	if received == r.told && r.reading.Load() || r.replying.Swap(true) {
		return
	}
	r.told = received
	r.host.workers.Go(func() {
		defer r.replying.Store(false)
		if r.reply(binary.BigEndian.AppendUint64([]byte{replyReceipt}, received)) != nil {
			_ = socket.Raw(r.conn).Close() // the receipt may have been partially written
		}
	})
}

// signal notifies the sender of a snapshot that it may proceed.
func (r *receiver) signal() error { return r.reply([]byte{replySignal}) }

func (r *receiver) reply(b []byte) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	return writeSteps(r.conn, b, ioTimeout)
}
