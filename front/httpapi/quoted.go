package httpapi

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/unicode15"
)

// Stored ids and fingerprints spell their parts as the verb %q of Go 1.26 does. That verb follows the compiler.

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
