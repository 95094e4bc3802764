// Package cursor reads numbers and bytes out of a message that cannot be
// trusted, with one check of the error at the end.
package cursor

import "encoding/binary"

// Cursor stands at the next unread byte of a message. The first fault sticks;
// every later read gives zero.
//
// A decoder can therefore read all fields without checks, and call Finish once. It must not act on
// the values before that.
type Cursor struct {
	buf       []byte
	fault     string // Finish makes the error, which keeps the reads small enough to be inlined
	malformed error
}

// New returns a cursor at the start of b, which is read in place. Its faults
// wrap malformed.
func New(b []byte, malformed error) Cursor { return Cursor{buf: b, malformed: malformed} }

// Reset is New in place, for messages so short that a copy of the cursor would count.
func (c *Cursor) Reset(b []byte, malformed error) {
	c.buf, c.malformed = b, malformed
	c.fault = ""
}

// OK reports whether everything could be read so far.
func (c *Cursor) OK() bool { return c.fault == "" }

// Len is the number of unread bytes, 0 after a fault.
func (c *Cursor) Len() int { return len(c.buf) }

// Fail records a fault, for values that are readable and make no sense. what must not be empty.
func (c *Cursor) Fail(what string) {
	if c.fault == "" {
		c.fault = what
	}
	c.buf = nil
}

// Finish returns the first fault. Bytes left over are one.
func (c *Cursor) Finish() error {
	if len(c.buf) > 0 {
		c.Fail("trailing bytes")
	}
	if c.OK() {
		return nil
	}
	return faultError{c.malformed, c.fault}
}

type faultError struct {
	malformed error
	what      string
}

func (e faultError) Error() string { return e.malformed.Error() + ": " + e.what }

func (e faultError) Unwrap() error { return e.malformed }

// Byte reads one byte.
func (c *Cursor) Byte() byte {
	if len(c.buf) == 0 {
		c.Fail("short")
		return 0
	}
	v := c.buf[0]
	c.buf = c.buf[1:]
	return v
}

// Uint reads an unsigned varint.
func (c *Cursor) Uint() uint64 {
	v, n := binary.Uvarint(c.buf)
	c.skip(n)
	return v
}

// Int reads a varint in zigzag form.
func (c *Cursor) Int() int64 {
	v, n := binary.Varint(c.buf)
	c.skip(n)
	return v
}

// skip goes over a number of n bytes. encoding/binary says n <= 0 with the value
// 0 for one that is cut off or too large.
func (c *Cursor) skip(n int) {
	if n <= 0 {
		c.Fail("number is truncated or too large")
		return
	}
	c.buf = c.buf[n:]
}

// UpTo reads an unsigned varint. A number above the limit is a fault.
func (c *Cursor) UpTo(limit uint64) uint64 {
	v := c.Uint()
	if v > limit {
		c.Fail("number out of range")
		return 0
	}
	return v
}

// Bytes returns the next n bytes without copying them. Their capacity is clipped, so that
// appending to them cannot overwrite the next field.
func (c *Cursor) Bytes(n uint64) []byte {
	if n > uint64(len(c.buf)) {
		c.Fail("truncated data")
		return nil
	}
	b := c.buf[:n:n]
	c.buf = c.buf[n:]
	return b
}

// Field reads a length as an unsigned varint, and then that many bytes.
func (c *Cursor) Field() []byte { return c.Bytes(c.Uint()) }

// Rest reads all remaining bytes.
func (c *Cursor) Rest() []byte { return c.Bytes(uint64(len(c.buf))) }

// Unread returns the remaining bytes, and stays before them.
func (c *Cursor) Unread() []byte { return c.buf }

// Text reads n bytes.
func (c *Cursor) Text(n int) string {
	if n < 0 || n > len(c.buf) {
		c.Fail("text")
		return ""
	}
	s := string(c.buf[:n])
	c.buf = c.buf[n:]
	return s
}

// Count reads the number of elements of a list, each of which takes at least
// width bytes: a number that the bytes left cannot hold is a fault, so that
// nothing is allocated for it.
func (c *Cursor) Count(width int) int {
	n := c.Uint()
	if n > uint64(len(c.buf)/width) {
		c.Fail("element count exceeds the remaining data")
		return 0
	}
	return int(n)
}
