package walk

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// A cursor or page token knows nothing of a filter that the shell tests, so it gets a mark: a checksum of the filters
// on values. Release 0.11.0 also marked positions under other filters, so the checksum must never change.

// markSign divides a position from its mark. It is not in the alphabet of cursors and page tokens.
const markSign = "."

func markOf(where *expr.Filter, shellTest string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x", where.Encoded(), shellTest)))
}

// markOfValueTest returns the mark of --where together with a filter on values.
func markOfValueTest(where *expr.Filter, kind string, pattern []byte) string {
	serverKind := kind
	if kind == "postfix" { // release 0.11.0 asked for the values that contain a suffix, and tested them in the shell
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

// Mark ties a cursor or page token to the filter that the shell tests, if there is one.
func (s *Selection) Mark(position string) string {
	if s.value == nil {
		return position
	}
	return position + markSign + s.mark
}

// Unmark returns a cursor or page token without its mark, and refuses one that was marked for other filters.
func (s *Selection) Unmark(text string) (position string, marked bool, err error) {
	position, mark, marked := strings.Cut(text, markSign)
	if marked && (mark == "" || (mark != s.mark && mark != s.formerMark)) {
		return "", false, cli.Usagef("the cursor is damaged, or comes from a scan with a different value filter; repeat " +
			"that scan's --where and --value flags")
	}
	return position, marked, nil
}
