package parse

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
)

// MaxFile bounds what file: and - read: the largest value a server takes is
// below a frame of 64 MB.
const MaxFile = 64 << 20

// literalMark is inserted into an argument where its literal part begins. No flag and no form has
// it in its name, so a quoted "-x" or "hex:00" is taken for neither. It stays with the value when
// the flag parser splits --flag=value. Only the first NUL of an argument is the mark.
const literalMark = "\x00"

// Args prepares words for a flag parser that knows strings only: literal
// words, and numbers below zero, are marked so that they stay arguments.
func Args(words []Word) []string {
	args := make([]string, len(words))
	for i, w := range words {
		at := strings.Index(w.Text, literalMark) // a NUL of the text itself must not be the first
		switch {
		case w.Literal || negativeNumber(w.Text):
			at = 0
		case w.literalFrom > 0 && (at < 0 || at > w.literalFrom):
			at = w.literalFrom
		}
		if args[i] = w.Text; at >= 0 {
			args[i] = w.Text[:at] + literalMark + w.Text[at:]
		}
	}
	return args
}

func negativeNumber(text string) bool {
	return len(text) > 1 && text[0] == '-' && text[1] >= '0' && text[1] <= '9'
}

// Text takes the mark of Args away: the argument as plain text.
func Text(arg string) string { return strings.Replace(arg, literalMark, "", 1) }

// WordOf undoes Args, for a command that runs its arguments as another command.
func WordOf(arg string) Word {
	at := strings.Index(arg, literalMark)
	return Word{Text: Text(arg), Literal: at == 0, literalFrom: max(at, 0)}
}

// Bytes gives the bytes an argument stands for. Unless it was quoted, these
// forms are known:
//
//	hex:DEADBEEF   bytes in hexadecimal
//	b64:3q2+7w==   bytes in base64
//	i64:42         eight bytes, big endian
//	file:path      the content of a file
//	-              the content of stdin
func Bytes(arg string, stdin io.Reader) (b []byte, err error) {
	if !HasForm(arg) {
		return []byte(Text(arg)), nil
	}
	if arg == "-" && stdin != nil {
		return readAll("standard input", stdin)
	}
	arg = Text(arg)
	form, rest, _ := strings.Cut(arg, ":")
	switch form {
	case "hex":
		b, err = hex.DecodeString(rest)
	case "b64":
		b, err = base64.StdEncoding.DecodeString(rest)
	case "i64":
		var n int64
		n, err = strconv.ParseInt(rest, 10, 64)
		b = binary.BigEndian.AppendUint64(nil, uint64(n))
	case "file":
		return readFile(rest)
	default: // a dash, and no input to read
		b = []byte(arg)
	}
	if err != nil {
		return nil, fmt.Errorf("%q: %w", arg, err)
	}
	return b, nil
}

// HasForm tells whether Bytes gives something else than the text of a plain argument.
func HasForm(arg string) bool {
	form, _, has := strings.Cut(arg, ":")
	return arg == "-" || has && slices.Contains([]string{"hex", "b64", "i64", "file"}, form)
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(path, f)
}

func readAll(name string, r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxFile+1))
	if err == nil && len(b) > MaxFile {
		err = fmt.Errorf("%s is larger than %d bytes", name, MaxFile)
	}
	return b, err
}

// Field undoes render.EscapeField, and reads the forms hex: and b64:. A cell of a
// csv file is no word: quotes and blanks stand for themselves.
func Field(text string) ([]byte, error) {
	if strings.HasPrefix(text, "hex:") || strings.HasPrefix(text, "b64:") {
		return Bytes(text, nil)
	}
	if !strings.Contains(text, `\`) {
		return []byte(text), nil
	}
	s := scanner{text: text}
	var out []byte
	for s.at < len(s.text) {
		if s.text[s.at] != '\\' {
			out = append(out, s.text[s.at])
			s.at++
			continue
		}
		var err error
		if out, err = s.escape(out); err != nil {
			return nil, err
		}
	}
	return out, nil
}
