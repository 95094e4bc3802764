package walk

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// A cursor or page token does not include filters that the shell evaluates. To detect resuming with a
// different filter, the shell appends a mark, which is a checksum of the value filters. The last release's
// cursors stay readable, so the checksum must not change.

// markSign separates a cursor or page token from the filter checksum (the mark) appended to it. It never occurs
// in cursors or page tokens.
const markSign = "."

func markOf(where *expr.Filter, shellTest string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x", where.EncodedUntimed(), shellTest)))
}

// markOfValueTest returns the checksum that identifies the combination of --where and a value filter.
func markOfValueTest(where *expr.Filter, kind string, pattern []byte) string {
	serverKind := kind
	// the marks that the last release prints encode a suffix as a test for a substring
	if kind == "postfix" {
		serverKind = "anywhere"
	}
	shellTest := kind + " " + string(pattern)
	both, err := withValueTest(where, serverKind, pattern)
	switch {
	case err != nil:
		return markOf(where, shellTest)
	case serverKind != kind:
		return markOf(both, shellTest)
	}
	return markOf(both, "")
}

// Mark appends a checksum of the selection's filters to a cursor or page token if the shell evaluates a value
// filter. Otherwise it returns the position unchanged.
func (s *Selection) Mark(position string) string {
	if s.value == nil {
		return position
	}
	return position + markSign + s.mark
}

// Unmark strips the mark from a cursor or page token, and reports whether there was one. It returns an error
// if the mark belongs to different filters.
func (s *Selection) Unmark(text string) (position string, marked bool, err error) {
	position, mark, marked := strings.Cut(text, markSign)
	if marked && (mark == "" || mark != s.mark) {
		return "", false, cli.Usagef("the cursor is damaged, comes from a scan with a different value filter, or was " +
			"issued before 1.4.0; repeat that scan's --where and --value flags, or start again without the cursor")
	}
	return position, marked, nil
}
