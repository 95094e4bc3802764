package resp

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parseAll feeds a stream to a Parser, step bytes at a time, and describes what comes out.
func parseAll(stream string, step int) (commands []string, err error) {
	var p Parser
	var b []byte
	for rest := stream; len(rest) > 0; {
		n := min(step, len(rest))
		b, rest = append(b, rest[:n]...), rest[n:]
		for {
			args, n, err := p.Parse(nil, b, MaxCommand)
			if err != nil {
				return commands, err
			}
			if n == 0 {
				break
			}
			commands, b = append(commands, fmt.Sprintf("%q", args)), b[n:]
		}
	}
	return commands, nil
}

var streams = []struct{ name, stream, want, err string }{
	{"array", "*2\r\n$3\r\nGET\r\n$2\r\n\r\n\r\n*1\r\n$0\r\n\r\n", `["GET" "\r\n"] [""]`, ""},
	{"empty", "*0\r\n*-1\r\n \r\n", "[] [] []", ""},
	{"incomplete", "*2\r\n$3\r\nGET\r\n$5\r\nab", "", ""},
	{"inline", "SET  k\t'it\\'s \\n' \"\\x41\\n\\\"\" \"\"\n", `["SET" "k" "it's \\n" "A\n\"" ""]`, ""},
	{"open quote", "GET \"k\r\n", "", "unbalanced quotes"},
	{"word behind a quote", "GET 'k'x\r\n", "", "unbalanced quotes"},
	{"long line", strings.Repeat("x", MaxInline), "", "too big inline request"},
	{"no count", "*x\r\n", "", "invalid multibulk length"},
	{"endless count", "*" + strings.Repeat("0", 100), "", "invalid multibulk length"},
	{"many strings", "*1048577\r\n", "", "invalid multibulk length"},
	{"other type", "*1\r\n:1\r\n", "", "expected '$', got ':'"},
	{"negative length", "*1\r\n$-1\r\n", "", "invalid bulk length"},
	{"huge length", "*1\r\n$9223372036854775807\r\n", "", "invalid bulk length"},
	{"wrong length", "*1\r\n$1\r\nab\r\n", "", "longer than its stated length"},
	{"request line", "PING /x HTTP/1.1\r\n", "", "HTTP request"},
	{"header", "PING\r\nhost: x\r\n", `["PING"]`, "HTTP request"},
}

func TestParse(t *testing.T) {
	for _, tc := range streams {
		for _, step := range []int{1 + len(tc.stream)/100, len(tc.stream)} {
			got, err := parseAll(tc.stream, step)
			require.Equal(t, tc.want, strings.Join(got, " "), tc.name)
			if tc.err == "" {
				require.NoError(t, err, tc.name)
			} else {
				require.ErrorContains(t, err, tc.err, tc.name)
			}
		}
	}
}

func TestAnErrorIsOneLine(t *testing.T) {
	var w Writer
	w.Error("ERR a\r\n+OK")
	require.Equal(t, 1, bytes.Count(w.Buf, []byte("\n")))
}

// The result must not depend on how the bytes arrive.
func FuzzParse(f *testing.F) {
	for _, tc := range streams {
		f.Add(tc.stream[:min(len(tc.stream), 200)], uint8(0))
	}
	f.Fuzz(func(t *testing.T, stream string, step uint8) {
		want, wantErr := parseAll(stream, len(stream))
		got, err := parseAll(stream, 1+int(step))
		require.Equal(t, want, got)
		require.Equal(t, wantErr, err)
	})
}
