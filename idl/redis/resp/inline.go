package resp

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
)

// httpLine matches the request line of an HTTP request with any method, and the Host header, which every
// request has.
var httpLine = regexp.MustCompile(`(?i) HTTP/\d(\.\d)?\s*$|^\s*(host:|post\s)`)

const blanks = " \t\r\n\v\f"

// parseInline implements Parser.Parse for an inline command, which is a line of words.
func parseInline(args [][]byte, b []byte) (_ [][]byte, n int, err error) {
	end := bytes.IndexByte(b[:min(len(b), MaxInline)], '\n')
	switch {
	case end < 0 && len(b) >= MaxInline:
		return args, 0, Error("too big inline request")
	case end < 0:
		return args, 0, nil
	case httpLine.Match(b[:end]):
		return args, 0, ErrHTTP
	}
	words := args
	for rest := bytes.TrimLeft(b[:end], blanks); len(rest) > 0; rest = bytes.TrimLeft(rest, blanks) {
		var word []byte
		var ok bool
		if word, rest, ok = cutWord(rest); !ok {
			return args, 0, Error("unbalanced quotes in request")
		}
		words = append(words, word)
	}
	return words, end + 1, nil
}

// cutWord splits the first word from a line, and unquotes the word in place.
func cutWord(line []byte) (word, rest []byte, ok bool) {
	i := bytes.IndexAny(line, blanks+`"'`)
	if i < 0 {
		return line, nil, true
	}
	quote := line[i]
	if quote != '"' && quote != '\'' {
		return line[:i:i], line[i:], true
	}
	for word, rest = line[:i], line[i+1:]; len(rest) > 0; {
		if rest[0] == quote {
			rest = rest[1:]
			return word[:len(word):len(word)], rest, len(rest) == 0 || strings.IndexByte(blanks, rest[0]) >= 0
		}
		c, n := unescape(rest, quote)
		word, rest = append(word, c), rest[n:]
	}
	return nil, nil, false
}

// unescape decodes the first character of quoted text. It returns the byte and the number of input bytes
// consumed.
func unescape(b []byte, quote byte) (c byte, n int) {
	if b[0] != '\\' || len(b) == 1 || quote == '\'' && b[1] != quote {
		return b[0], 1
	}
	if b[1] == 'x' && len(b) >= 4 {
		if code, err := strconv.ParseUint(string(b[2:4]), 16, 8); err == nil {
			return byte(code), 4
		}
	}
	if i := strings.IndexByte("nrtba", b[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return b[1], 2
}
