package cells

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
)

const hexForm, base64Form = "hex:", "b64:"

var escapedBytes = map[byte]byte{'\\': '\\', 'n': '\n', 'r': '\r', 't': '\t'}

func hasForm(cell []byte) bool {
	return bytes.HasPrefix(cell, []byte(hexForm)) || bytes.HasPrefix(cell, []byte(base64Form))
}

// Unescape decodes a CSV cell that starts with hex: or b64:, or contains the escapes \\, \n, \r, \t and \xHH. It
// returns any other cell itself.
func Unescape(cell []byte) ([]byte, error) {
	if hasForm(cell) {
		decode := hex.AppendDecode
		if bytes.HasPrefix(cell, []byte(base64Form)) {
			decode = base64.StdEncoding.AppendDecode
		}
		b, err := decode(nil, cell[len(hexForm):])
		if err != nil {
			return nil, badEscape(cell)
		}
		return b, nil
	}
	var out []byte
	for {
		plain, rest, found := bytes.Cut(cell, []byte(`\`))
		if !found && out == nil {
			return cell, nil
		}
		out = append(out, plain...)
		switch {
		case !found:
			return out, nil
		case len(rest) > 0 && escapedBytes[rest[0]] != 0:
			out, cell = append(out, escapedBytes[rest[0]]), rest[1:]
		case len(rest) >= len("xHH") && rest[0] == 'x':
			var err error
			if out, err = hex.AppendDecode(out, rest[1:3]); err != nil {
				return nil, badEscape(cell[len(plain):])
			}
			cell = rest[3:]
		default:
			return nil, badEscape(cell[len(plain):])
		}
	}
}

func badEscape(text []byte) error {
	return fmt.Errorf("invalid escape at %.12q; --no_escapes reads the cells literally", text)
}
