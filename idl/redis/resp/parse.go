// Package resp is the server's side of the Redis serialisation protocol, versions 2 and 3: it parses
// commands and writes replies.
//
// A command is an array of byte strings, or a line of words ("inline"):
//
//	*2\r\n$3\r\nGET\r\n$1\r\nk\r\n          GET k\r\n
package resp

import (
	"bytes"
	"fmt"
	"strconv"
)

// The limits of a command.
const (
	MaxArgs    = 1 << 20  // strings, including the name
	MaxCommand = 32 << 20 // bytes as sent: twice the largest value of any table
	MaxInline  = 64 << 10 // bytes of an inline command
)

// maxHeader bounds a line that gives a count or a length.
const maxHeader = 32

// Error is a violation of the protocol. Its text is for the client, whose connection must then be
// closed.
type Error string

func (e Error) Error() string { return "Protocol error: " + string(e) }

// ErrHTTP marks a line of an HTTP request. A web page can make a browser send one to any port, and
// must not be able to smuggle commands in it.
const ErrHTTP = Error("this is an HTTP request")

// Parser finds commands in the bytes of one connection. It remembers how far it has come in an
// incomplete command, so a long one is not parsed again with each read. The zero Parser is ready.
type Parser struct {
	count  int      // of the strings of the command at hand; 0 between commands
	at     int      // where its next string begins
	bounds []uint32 // begin and end of each string so far
}

// Parse appends the strings of the first command in b to args, and returns its length in bytes. The
// strings alias b, which the quotes of an inline command change. There are none for an empty command.
//
// If the command is incomplete, n is 0, and the next call must pass the same bytes with more behind
// them. Errors are of type Error. A command that would exceed maxBytes is one.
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

// bulk takes the string at p.at, if all of it is there.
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

// header reads a line of a type byte and a number. n is its length, or 0 if it is incomplete.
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
