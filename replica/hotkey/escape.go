package hotkey

import (
	"fmt"

	"github.com/arionkv/arion/kv/setting"
)

// Text writes a key of a table as the shell takes it.
func Text(m setting.Model, key []byte) string {
	if m == setting.ModelBins {
		return fmt.Sprintf("digest:%x", key)
	}
	return Escape(key)
}

// Escape writes bytes as the tools print and read them: printable ASCII as it
// is, backslash and quotes behind a backslash, everything else as \xHH.
func Escape(b []byte) string {
	out := make([]byte, 0, len(b))
	for _, c := range b {
		switch {
		case c == '\\' || c == '"' || c == '\'':
			out = append(out, '\\', c)
		case c < ' ' || c > '~':
			out = fmt.Appendf(out, `\x%02X`, c)
		default:
			out = append(out, c)
		}
	}
	return string(out)
}
