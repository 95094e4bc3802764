package admission

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// ErrMemory ends a connection for whose message there was no memory in time.
var ErrMemory = errors.New("no memory for a message")

// Reader is the part of net.Conn that an Intake needs.
type Reader interface {
	io.Reader
	SetReadDeadline(time.Time) error
}

// Intake receives the messages of one connection, on one goroutine. It charges their memory to a
// budget step by step, so a peer that announces a huge message and sends nothing ties up at most
// Modest for one Step.
type Intake struct {
	From   Reader
	Budget *Budget
	Step   time.Duration // for each stepBytes of a message, and to wait for memory
	Proven bool          // the peer has shown that it belongs here

	buf  []byte
	held int64
}

const (
	// stepBytes must arrive within one Step: a peer that stalls is dropped, one that is
	// slow with a large message is not.
	stepBytes = 1 << 20
	// maxLead is how many times the bytes that have arrived are allocated for those to come.
	maxLead = 7
	// keptBytes of memory wait for the next message, more only while there is enough.
	keptBytes = 64 << 10
	maxKept   = 4 * stepBytes
)

// Next reads n bytes, which are valid until the next call. The caller has to bound n. Next leaves a
// read deadline set on the connection. After an error, part of the message may have been consumed,
// and the connection must be closed.
func (in *Intake) Next(n int) ([]byte, error) {
	if cap(in.buf) > maxKept || cap(in.buf) > keptBytes && in.Budget.Tight() {
		in.Release()
	}
	in.buf = in.buf[:0]
	for len(in.buf) < n {
		room := max(cap(in.buf)-len(in.buf), Modest, maxLead*len(in.buf))
		step := min(n-len(in.buf), stepBytes, room)
		if err := in.grow(step, n); err != nil {
			return nil, err
		}
		part := in.buf[len(in.buf) : len(in.buf)+step]
		if err := in.From.SetReadDeadline(time.Now().Add(in.Step)); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(in.From, part); err != nil {
			return nil, err
		}
		in.buf = in.buf[:len(in.buf)+step]
	}
	return in.buf, nil
}

// grow makes room for step more bytes of a message of n.
func (in *Intake) grow(step, n int) error {
	if cap(in.buf)-len(in.buf) >= step {
		return nil
	}
	size := min(n, 2*cap(in.buf)+step)
	if err := in.pay(int64(size) - in.held); err != nil {
		return fmt.Errorf("%w of %d bytes", err, n)
	}
	in.buf = append(make([]byte, 0, size), in.buf...)
	return nil
}

// pay acquires more bytes of the budget, polling for up to Step before it returns ErrMemory.
func (in *Intake) pay(more int64) error {
	const again = 10 * time.Millisecond
	for since := time.Now(); !in.Budget.TryAcquire(0, more, in.Proven); time.Sleep(again) {
		if time.Since(since) > in.Step {
			return ErrMemory
		}
	}
	in.held += more
	return nil
}

// Rest is for a connection that may stay silent for long: it keeps no memory that others
// could miss.
func (in *Intake) Rest() {
	if cap(in.buf) > maxKept || in.held > 0 && in.Budget.Tight() {
		in.Release()
	}
}

// Release gives the memory back. It must be called when the connection ends.
func (in *Intake) Release() {
	in.Budget.Add(-in.held)
	in.buf, in.held = nil, 0
}
