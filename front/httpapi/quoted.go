package httpapi

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/unicode15"
)

// The inputs of stored write IDs and fingerprints must be quoted exactly as the %q verb of Go 1.26 quotes
// them. The verb itself is not used, because its output depends on the Go version.

func quotedList(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = unicode15.Quote(text)
	}
	return "[" + strings.Join(quoted, " ") + "]"
}

func (p params) quoted() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(p)) {
		pairs = append(pairs, unicode15.Quote(name)+":"+unicode15.Quote(p[name]))
	}
	return "map[" + strings.Join(pairs, " ") + "]"
}
