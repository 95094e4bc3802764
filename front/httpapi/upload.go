package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// firstBuffer is the initial size of the buffer for a request body. Like the connection's own buffers, it is
// not charged to the memory budget while it is being filled.
const firstBuffer = 4 << 10

// smallBody is the size up to which a request body never has to wait for larger uploads to finish.
const smallBody = 256 << 10

// uploads tracks the memory of the request bodies that are being received. Each upload doubles its buffer
// when it is full, so memory use depends on the bytes actually received and not on the declared length.
//
// Partially received bodies could fill the memory budget and then deadlock. They are therefore limited to a
// shared part of the budget. One upload at a time may exceed that part, and the remaining memory is enough
// for that upload to finish.
type uploads struct {
	mu        sync.Mutex
	shared    int64   // the sum of upload.shared
	finishing *upload // the upload that is allowed to exceed the shared part, or nil
}

// upload is the state of one request body that is being received.
type upload struct {
	*request
	buf      []byte
	charged  int64 // bytes reserved for buf
	shared   int64 // the part of charged that is counted in uploads.shared
	deadline time.Time
}

// receive reads the request body. It reserves memory for the body and for a small response.
func (r *request) receive() ([]byte, error) {
	most := int64(maxBody)
	if r.http.ContentLength > 0 {
		most = r.http.ContentLength
	}
	most++ // one spare byte, so that the last read can detect EOF
	u := &upload{request: r, buf: make([]byte, 0, min(most, firstBuffer))}
	defer u.leave()
	u.setDeadline(time.Now().Add(bodyTimeout))
	body := http.MaxBytesReader(r.w, r.http.Body, maxBody)
	for {
		n, err := body.Read(u.buf[len(u.buf):cap(u.buf)])
		u.buf = u.buf[:len(u.buf)+n]
		_, tooLarge := errors.AsType[*http.MaxBytesError](err)
		switch {
		case errors.Is(err, io.EOF):
			rest := int64(cap(u.buf)) - u.charged + answerReserve
			return u.buf, u.await(func() bool { return r.hold(rest, answerReserve) })
		case tooLarge:
			return nil, errBodyTooLarge
		case err != nil:
			return nil, errInvalid.because("the request body was not received completely, so nothing was done: %v", err)
		case len(u.buf) == cap(u.buf):
			if err := u.grow(min(2*int64(len(u.buf))+1, most)); err != nil {
				return nil, err
			}
		}
	}
}

// await retries the given function until the function succeeds in reserving memory. It keeps waiting if the
// connection closes, because a client may send a write and then disconnect.
func (u *upload) await(take func() bool) error { return u.awaitMemory(context.Background(), take) }

func (u *upload) setDeadline(t time.Time) {
	u.deadline = t
	_ = http.NewResponseController(u.w).SetReadDeadline(t) // all of our connection types support deadlines
}

// grow enlarges the buffer to size bytes. Time spent waiting for memory does not count towards the client's
// upload timeout.
func (u *upload) grow(size int64) error {
	began := time.Now()
	if err := u.await(func() bool { return u.charge(size - u.charged) }); err != nil {
		return err
	}
	u.setDeadline(u.deadline.Add(time.Since(began)))
	u.buf = append(make([]byte, 0, size), u.buf...)
	return nil
}

// charge tries to reserve the given number of additional bytes for the buffer, and reports whether it succeeded.
func (u *upload) charge(more int64) bool {
	all := &u.uploads
	all.mu.Lock()
	defer all.mu.Unlock()
	shares := u.charged+more <= smallBody || all.shared+more <= u.maxBytes-maxBody-2*u.headroom()
	if !shares && all.finishing != nil && all.finishing != u {
		return false
	}
	if !u.memory.TryAcquire(more + u.headroom()) {
		return false
	}
	u.memory.Release(u.headroom())
	u.held += more // no lock needed: the request has not started any calls yet
	u.charged += more
	if shares {
		all.shared += more
		u.shared += more
	} else {
		all.finishing = u
	}
	return true
}

// leave removes the upload from the shared accounting, so that other uploads can proceed. The request keeps
// the memory that it has reserved.
func (u *upload) leave() {
	if u.charged == 0 {
		return
	}
	all := &u.uploads
	all.mu.Lock()
	defer all.mu.Unlock()
	all.shared -= u.shared
	if all.finishing == u {
		all.finishing = nil
	}
}
