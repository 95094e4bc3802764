package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/internal/wait"
)

// Each snapshot uses a separate connection. The receiver rejects a snapshot by closing the connection.
//
//	sender                                          receiver
//	frame: a MsgSnapshot and a proto.Snapshot  ─►
//	                                           ◄─   signal: proceed, or replyNoRoom
//	frames: pieceData and the checkpoint's data ─►  Machine.Receive stages the data
//	frame: pieceEnd                            ─►   the log records the snapshot, and Machine.Install installs it
//	                                           ◄─   signal: installed
const (
	pieceData = 0
	pieceEnd  = 1
	// maxPiece is the maximum amount of snapshot data in one frame.
	maxPiece = 256 << 10

	// pieceTimeout is how long a receiver may take to accept one piece, and installTimeout is how long it may
	// take to install the snapshot. A receiver whose disk is full or hung still sends receipts, and must not
	// occupy one of the sender's transfer slots indefinitely.
	pieceTimeout   = time.Minute
	installTimeout = 10 * time.Minute
	// snapshotRetry is the delay before a failed transfer is retried. Each attempt costs a checkpoint.
	snapshotRetry = time.Second
	// noRoomRetry replaces snapshotRetry while the receiver's disk is full, which may last for hours.
	noRoomRetry = 10 * time.Second
)

var errNoRoom = errors.New("the receiver's disk has no room for the snapshot in addition to its reserved space")

// sendSnapshot sends a snapshot to a follower. Closing the given channel aborts the transfer.
func (g *Group) sendSnapshot(e core.Envelope, over <-chan struct{}) {
	ctx, cancel := contextUntil(over)
	defer cancel()
	err := guarded(func() error { return g.transferSnapshot(ctx, e) })
	if err != nil && ctx.Err() == nil {
		log := g.log.WithError(err).WithField("to", e.To)
		g.host.quiet.Log(log, logrus.WarnLevel, "snapshot", "failed to send a snapshot to a replica; will retry")
		pause := snapshotRetry
		if errors.Is(err, errNoRoom) {
			pause = noRoomRetry
			g.do(func(c *core.Core) { c.SnapshotLacksRoom(&e.Message) })
		}
		wait.Sleep(ctx, pause)
	}
	g.do(func(c *core.Core) { c.SnapshotSent(&e.Message, err == nil) })
}

func contextUntil(over <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-over:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

func (g *Group) transferSnapshot(ctx context.Context, e core.Envelope) error {
	h := g.host
	select {
	case h.sendSlot <- struct{}{}:
		defer func() { <-h.sendSlot }()
	case <-ctx.Done():
		return ctx.Err()
	}
	state := g.awaitCheckpoint(ctx)
	if state.err != nil {
		return fmt.Errorf("checkpoint: %w", state.err)
	}
	defer state.Release()
	progress, end := g.beginSending(&e, state)
	defer end()
	peer := h.links.to(e.Target)
	if peer == nil {
		return errors.New("the address of the receiving server is not known")
	}
	conn, err := peer.connect(ctx, kindSnapshots, snapshotTimeoutRounds)
	if err != nil {
		return err
	}
	defer conn.close(nil)
	e.Hint = progress.totalBytes
	if err := exchange(conn, state.snapshot.AppendTo(e.AppendTo(nil)), pieceTimeout); err != nil {
		return fmt.Errorf("the replica did not accept the snapshot: %w", err)
	}
	if err := state.Send(&pieceWriter{conn: conn, sent: &progress.sentBytes}, ctx.Done()); err != nil {
		return err
	}
	if err := exchange(conn, []byte{pieceEnd}, installTimeout); err != nil {
		return fmt.Errorf("the replica did not install the snapshot: %w", err)
	}
	return nil
}

// awaitCheckpoint queues a checkpoint request, which runs between two batches of commands, and waits for the
// result.
func (g *Group) awaitCheckpoint(ctx context.Context) checkpoint {
	result := make(chan checkpoint)
	g.do(func(*core.Core) { g.enqueueLocked(task{checkpoint: result, abandoned: ctx.Done()}) })
	select {
	case c := <-result:
		return c
	case <-ctx.Done():
		return checkpoint{err: ctx.Err()}
	}
}

// exchange sends one frame and waits for the receiver's signal.
func exchange(conn *outbound, body []byte, timeout time.Duration) error {
	if err := conn.send(appendFrame(nil, body), pieceTimeout); err != nil {
		return err
	}
	return conn.awaitSignal(timeout)
}

// pieceWriter is an io.Writer that splits snapshot data into frames and sends them.
type pieceWriter struct {
	conn  *outbound
	sent  *atomic.Uint64
	frame []byte
}

func (w *pieceWriter) Write(b []byte) (n int, _ error) {
	for piece := range slices.Chunk(b, maxPiece) {
		w.frame = append(append(beginFrame(w.frame[:0]), pieceData), piece...)
		endFrame(w.frame)
		if err := w.conn.send(w.frame, pieceTimeout); err != nil {
			return n, err
		}
		n += len(piece)
		w.sent.Add(uint64(len(piece)))
	}
	return n, nil
}

// pieceReader reads the data that was written to the sender's pieceWriter. It returns io.EOF only after
// pieceEnd.
type pieceReader struct {
	in    *admission.Intake
	piece []byte
	err   error

	hasRoom func(bytes int64) bool // see Spec.HasRoom
	left    int64                  // bytes remaining of the size that the sender announced
}

// fits reports whether the disk has space for the rest of the snapshot. It is checked repeatedly, because
// other writes may use up the space during the transfer.
func (r *pieceReader) fits() bool { return r.hasRoom == nil || r.hasRoom(max(r.left, maxPiece)) }

func (r *pieceReader) Read(b []byte) (int, error) {
	for len(r.piece) == 0 && r.err == nil {
		switch body, err := readFrame(r.in); {
		case errors.Is(err, io.EOF):
			r.err = io.ErrUnexpectedEOF
		case err != nil:
			r.err = err
		case body[0] == pieceData && !r.fits():
			r.err = errNoRoom
		case body[0] == pieceData:
			r.piece = body[1:]
			r.left -= int64(len(r.piece))
		case body[0] == pieceEnd:
			r.err = io.EOF
		default:
			r.err = fmt.Errorf("%w: unknown piece kind %d in a snapshot", errWire, body[0])
		}
	}
	n := copy(b, r.piece)
	if r.piece = r.piece[n:]; n == 0 {
		return 0, r.err
	}
	return n, nil
}

// receiveSnapshot serves a connection that carries a snapshot.
func (h *Host) receiveSnapshot(r *receiver, in *admission.Intake, from Target) error {
	body, err := readFrame(in)
	if err != nil {
		return err
	}
	var m proto.Message
	var s proto.Snapshot
	if body, err = m.Decode(body); err == nil {
		s, err = proto.DecodeSnapshot(body)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errWire, err)
	}
	g := h.group(m.ShardID, m.To)
	if g == nil {
		return ErrStopped
	}
	ctx, cancel := contextUntil(g.stopping)
	defer cancel()
	if err := g.beginReceiving(from, &m, s, cancel); err != nil {
		if errors.Is(err, core.ErrInvalid) {
			g.noteRefusal(&m, r.conn.RemoteAddr(), err)
		}
		return err
	}
	defer g.endReceiving()
	defer context.AfterFunc(ctx, func() { socket.Raw(r.conn).Close() })()
	in.Proven = true
	data := &pieceReader{in: in, hasRoom: g.hasRoom, left: int64(m.Hint)}
	if m.Hint > 0 && !data.fits() { // a sender that announces no size would mistake replyNoRoom for a signal
		return errors.Join(errNoRoom, r.reply([]byte{replyNoRoom}))
	}
	if err := r.signal(); err != nil {
		return err
	}
	if err := guarded(func() error { return g.restore(from, &m, s, data) }); err != nil {
		if ctx.Err() == nil && !errors.Is(err, core.ErrNotNeeded) {
			h.quiet.Log(g.log.WithError(err), logrus.WarnLevel, "received",
				"failed to receive a snapshot; the sender will retry")
		}
		return err
	}
	return r.signal()
}

// reception tracks a snapshot that is being received from the leader of the given term.
type reception struct {
	term   uint64
	cancel func()
}

// beginReceiving accepts an offered snapshot if the replica needs it and is not already receiving another
// snapshot. If an older transfer from the same or an earlier leader is still in progress, the new offer shows
// that its sender has abandoned it, for example after a power failure. beginReceiving then rejects the offer but
// cancels the older transfer, so that the leader's next offer succeeds.
func (g *Group) beginReceiving(from Target, m *proto.Message, s proto.Snapshot, cancel func()) error {
	err := ErrStopped
	g.do(func(c *core.Core) {
		if err = c.WantsSnapshot(g.conditions(), from, m, s); err == nil && g.receiving != nil {
			if err = ErrBusy; m.Term >= g.receiving.term {
				g.receiving.cancel()
			}
		}
		if err == nil {
			g.receiving = &reception{m.Term, cancel}
			g.users.Add(1)
		}
	})
	return err
}

func (g *Group) endReceiving() {
	g.mu.Lock()
	g.receiving = nil
	g.mu.Unlock()
	g.users.Done()
}

// restore stages a snapshot's data, passes the snapshot to the core, and waits until it is installed. If the
// replica stops in the meantime, the log may already have recorded the snapshot, so the staged data is kept
// for the next start.
func (g *Group) restore(from Target, m *proto.Message, s proto.Snapshot, data io.Reader) error {
	err := g.machine.Receive(s.Index, data)
	if err == nil {
		_, err = io.Copy(io.Discard, data) // read up to pieceEnd
	}
	if err == nil {
		done := make(chan error, 1)
		g.do(func(c *core.Core) { c.Restore(g.conditions(), from, m, s, func(err error) { done <- err }) })
		select {
		case err = <-done:
		case <-g.stopping:
			return ErrStopped
		}
	}
	if err != nil {
		g.machine.Discard()
	}
	return err
}
