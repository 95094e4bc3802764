//go:build unix

package socket

import (
	"net"
	"syscall"
)

// Direct makes one kind of call on a socket, once and without waiting. Go's own Read
// and Write park the goroutine until something, or everything, is there or taken. It
// is for one goroutine at a time. The zero Direct is not usable.
type Direct struct {
	run  func(func(fd uintptr) bool) error // nil: not a socket, nothing is done
	nc   net.Conn
	wait bool // for the socket, if it is not ready
	b    []byte
	n    int
	try  func(fd uintptr) bool // made once, since a closure per call is garbage
}

// NewReader reads nc.
func NewReader(nc net.Conn) *Direct {
	return newDirect(nc, syscall.RawConn.Read, read)
}

// NewWriter writes to nc.
func NewWriter(nc net.Conn) *Direct {
	return newDirect(nc, syscall.RawConn.Write, write)
}

func newDirect(nc net.Conn, run func(syscall.RawConn, func(uintptr) bool) error, call func(int, []byte) (int, error)) *Direct {
	d := &Direct{nc: nc}
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return d
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return d
	}
	d.run = func(try func(uintptr) bool) error { return run(raw, try) }
	d.try = func(fd uintptr) bool {
		for {
			n, err := call(int(fd), d.b)
			if err == syscall.EINTR {
				continue
			}
			d.n = max(n, 0)
			return !d.wait || err != syscall.EAGAIN
		}
	}
	return d
}

// Usable says whether nc is a plain socket, which it is not under TLS.
func (d *Direct) Usable() bool { return d.run != nil }

// Do returns how many bytes were moved. Errors, and the end of the stream, show up
// again in the ordinary call that follows.
func (d *Direct) Do(b []byte) int { return d.do(b, false) }

// Read is that of the connection, for a Direct from NewReader. It waits, and is cheaper.
func (d *Direct) Read(b []byte) (int, error) {
	if n := d.do(b, true); n > 0 {
		return n, nil
	}
	return d.nc.Read(b)
}

func (d *Direct) do(b []byte, wait bool) int {
	if d.run == nil {
		return 0
	}
	d.b, d.n, d.wait = b, 0, wait
	err := d.run(d.try)
	d.b = nil
	if err != nil {
		return 0
	}
	return d.n
}
