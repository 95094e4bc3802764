package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// firstBuffer takes the beginning of a body. Like the connection's own buffers, it is not charged while it fills.
const firstBuffer = 4 << 10

// smallBody is the size up to which a body does not wait for larger ones to finish.
const smallBody = 256 << 10

// uploads are the bodies that are arriving. Each doubles its buffer whenever that is full, so a length that is unknown
// or only announced costs nothing.
//
// Unfinished bodies could fill the memory and then wait for each other. So they share only a part of it. One body at a
// time may go beyond that part, and the rest of the memory is enough for it to finish.
type uploads struct {
	mu        sync.Mutex
	shared    int64   // the sum of upload.shared
	finishing *upload // the one that goes beyond, or nil
}

// upload is the body of one request while it arrives.
type upload struct {
	*request
	buf      []byte
	charged  int64 // for buf
	shared   int64 // the part of charged that counts in uploads.shared
	deadline time.Time
}

// receive reads the body, and reserves the memory for it and for a small answer.
func (r *request) receive() ([]byte, error) {
	most := int64(maxBody)
	if r.http.ContentLength > 0 {
		most = r.http.ContentLength
	}
	most++ // the last read finds the end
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

// await outlasts the connection, since a client may send a write and leave.
func (u *upload) await(take func() bool) error { return u.awaitMemory(context.Background(), take) }

func (u *upload) setDeadline(t time.Time) {
	u.deadline = t
	_ = http.NewResponseController(u.w).SetReadDeadline(t) // fails for none of our connections
}

// grow enlarges the buffer. The time that it waits for memory does not count against the client.
func (u *upload) grow(size int64) error {
	began := time.Now()
	if err := u.await(func() bool { return u.charge(size - u.charged) }); err != nil {
		return err
	}
	u.setDeadline(u.deadline.Add(time.Since(began)))
	u.buf = append(make([]byte, 0, size), u.buf...)
	return nil
}

// charge takes more memory for the buffer, and reports whether it could.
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
	u.held += more // the request has no calls under way yet
	u.charged += more
	if shares {
		all.shared += more
		u.shared += more
	} else {
		all.finishing = u
	}
	return true
}

// leave makes room for other bodies. The request keeps the memory.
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
