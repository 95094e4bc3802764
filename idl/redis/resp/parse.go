// Package resp implements the server side of the Redis serialisation protocol (RESP), versions 2 and 3. It
// parses commands and writes replies.
//
// A command is either an array of byte strings or an "inline" line of words:
//
//	*2\r\n$3\r\nGET\r\n$1\r\nk\r\n          GET k\r\n
package resp

import (
	"bytes"
	"fmt"
	"strconv"
)

// The size limits of a command.
const (
	MaxArgs    = 1 << 20  // the number of strings, including the command name
	MaxCommand = 32 << 20 // bytes on the wire: twice the largest value that any table allows
	MaxInline  = 64 << 10 // bytes in an inline command
)

// maxHeader is the maximum length of a line that contains a count or a length.
const maxHeader = 32

// Error is a protocol violation. Its text should be sent to the client, and the connection must then be
// closed.
type Error string

func (e Error) Error() string { return "Protocol error: " + string(e) }

// ErrHTTP is returned for a line that belongs to an HTTP request. A web page can make a browser send an HTTP
// request to any port, and must not be able to smuggle Redis commands inside it.
const ErrHTTP = Error("this is an HTTP request")

// Parser parses the commands that arrive on one connection. It keeps its position within an incomplete
// command, so that a long command is not parsed again after each read. The zero value is ready to use.
type Parser struct {
	count  int      // the number of strings in the current command; 0 between commands
	at     int      // the offset of the current command's next string
	bounds []uint32 // the start and end offsets of the strings parsed so far
}

// Parse appends the strings of the first command in b to args, and returns the command's length in bytes. The
// strings point into b, and unquoting an inline command modifies b. An empty command appends no strings.
//
// If the command is incomplete, n is 0, and the next call must pass the same bytes followed by more data. All
// errors have the type Error. A command that would exceed maxBytes is an error.
func (p *Parser) Parse(args [][]byte, b []byte, maxBytes int) (_ [][]byte, n int, err error) {
	if len(b) == 0 {
		return args, 0, nil
	}
	if b[0] != '*' {
		return parseInline(args, b)
	}
	if p.count == 0 {
		count, n, ok := header(b)
		switch {
		case !ok || count > MaxArgs:
			return args, 0, Error("invalid multibulk length")
		case n == 0 || count <= 0:
			return args, n, nil
		}
		p.count, p.at, p.bounds = int(count), n, p.bounds[:0]
	}
	for len(p.bounds) < 2*p.count {
		if whole, err := p.bulk(b, min(maxBytes, MaxCommand)); !whole {
			return args, 0, err
		}
	}
	for i := 0; i < len(p.bounds); i += 2 {
		args = append(args, b[p.bounds[i]:p.bounds[i+1]:p.bounds[i+1]])
	}
	const maxIdleBounds = 1 << 10
	if p.count = 0; cap(p.bounds) > maxIdleBounds {
		p.bounds = nil
	}
	return args, p.at, nil
}

// bulk consumes the bulk string at p.at if it has been received completely, and reports whether it has.
func (p *Parser) bulk(b []byte, maxBytes int) (whole bool, err error) {
	if p.at == len(b) {
		return false, nil
	}
	if b[p.at] != '$' {
		return false, Error(fmt.Sprintf("expected '$', got '%s'", b[p.at:p.at+1]))
	}
	size, n, ok := header(b[p.at:])
	switch {
	case !ok || size < 0:
		return false, Error("invalid bulk length")
	case n == 0:
		return false, nil
	case size > int64(maxBytes-p.at-n-2):
		return false, Error(fmt.Sprintf("invalid bulk length: a command may have %d bytes", maxBytes))
	}
	begin := p.at + n
	end := begin + int(size)
	if len(b) < end+2 {
		return false, nil
	}
	if b[end] != '\r' || b[end+1] != '\n' {
		return false, Error("a string is longer than its stated length")
	}
	p.bounds, p.at = append(p.bounds, uint32(begin), uint32(end)), end+2
	return true, nil
}

// header parses a line that consists of a type byte and a number. n is the length of the line, or 0 if the
// line is incomplete.
func header(b []byte) (number int64, n int, ok bool) {
	end := bytes.IndexByte(b[:min(len(b), maxHeader)], '\n')
	if end < 0 {
		return 0, 0, len(b) < maxHeader
	}
	if end < 3 || b[end-1] != '\r' || b[1] == '+' {
		return 0, 0, false
	}
	number, err := strconv.ParseInt(string(b[1:end-1]), 10, 64)
	return number, end + 1, err == nil
}
