package ael

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// show decodes MessagePack into the notation of the tests. Names are bare, strings are in single
// quotes, and ^ marks an ordered list or map.
func show(b []byte) string {
	d := decoder{b}
	text := d.value()
	if len(d.rest) > 0 {
		return text + " and further bytes"
	}
	return text
}

type decoder struct{ rest []byte }

func (d *decoder) take(n int) []byte {
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) uint(width int) uint64 {
	return binary.BigEndian.Uint64(append(make([]byte, 8-width), d.take(width)...))
}

func (d *decoder) value() string {
	switch c := d.take(1)[0]; {
	case c < 0x80 || c >= 0xe0:
		return fmt.Sprint(int8(c))
	case c < 0x90:
		return "{" + d.items(2*int(c&0xf)) + "}"
	case c < 0xa0:
		return "[" + d.items(int(c&0xf)) + "]"
	case c < 0xc0:
		return d.text(int(c & 0x1f))
	case c <= 0xc3:
		return []string{"nil", "", "false", "true"}[c-0xc0]
	case c == 0xc7:
		d.take(2)
		return "^"
	case c == 0xcb:
		return fmt.Sprintf("%vf", math.Float64frombits(d.uint(8)))
	case c >= 0xcc && c <= 0xcf:
		return fmt.Sprint(d.uint(1 << (c - 0xcc)))
	case c >= 0xd0 && c <= 0xd3:
		unused := 64 - 8<<(c-0xd0)
		return fmt.Sprint(int64(d.uint(1<<(c-0xd0))<<unused) >> unused)
	case c == 0xd4:
		return []string{"*", "inf"}[d.take(2)[1]]
	case c >= 0xd9 && c <= 0xdb:
		return d.text(int(d.uint(1 << (c - 0xd9))))
	case c == 0xdc || c == 0xdd:
		return "[" + d.items(int(d.uint(2<<(c-0xdc)))) + "]"
	default:
		return "{" + d.items(2*int(d.uint(2<<(c-0xde)))) + "}"
	}
}

func (d *decoder) items(n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = d.value()
	}
	return strings.Join(items, ",")
}

func (d *decoder) text(n int) string {
	switch b := d.take(n); b[0] {
	case 3:
		return "'" + string(b[1:]) + "'"
	case 4:
		return fmt.Sprintf("x%x", b[1:])
	case 23:
		return "geo" + string(b[1:])
	default:
		return string(b)
	}
}

func mustCompile(tb testing.TB, text string, use Use) *Program {
	tb.Helper()
	p, err := Compile(text, use)
	require.NoError(tb, err, text)
	return p
}

// rows splits a table into lines, and each line at the arrow.
func rows(table string) (all [][2]string) {
	for line := range strings.Lines(strings.TrimSpace(table)) {
		text, want, _ := strings.Cut(line, "→")
		all = append(all, [2]string{strings.TrimSpace(text), strings.TrimSpace(want)})
	}
	return all
}
