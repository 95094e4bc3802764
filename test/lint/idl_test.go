package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// textOf returns the files that match a pattern from the root of the tree, one after the other.
func textOf(t *testing.T, pattern string) string {
	files, err := filepath.Glob(filepath.Join("../..", pattern))
	require.NoError(t, err)
	require.NotEmpty(t, files, pattern)
	var all strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		all.Write(text)
	}
	return all.String()
}

func allMatches(t *testing.T, pattern, text string) [][]string {
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
	require.NotEmpty(t, found, pattern)
	return found
}

func TestEveryCallOfTheClientIsInTheIDL(t *testing.T) {
	onWire := map[string]string{}
	for _, m := range allMatches(t, `(RPC\w+) += "(\w+)"`, textOf(t, "idl/pegasus/frame/*.go")) {
		onWire[m[1]] = m[2]
	}
	var client strings.Builder
	for _, f := range sources(t) {
		if within(f.path, []string{"client", "internal/mux"}) && !strings.HasSuffix(f.path, "_test.go") {
			client.WriteString(textOf(t, f.path))
		}
	}
	calls := textOf(t, "idl/thrift/calls.thrift")
	for _, m := range allMatches(t, `frame\.(RPC\w+)`, client.String()) {
		require.True(t, strings.Contains(calls, " "+onWire[m[1]]+"("), "declare %s in calls.thrift", m[1])
	}
	for _, m := range allMatches(t, `(?m)(?:^  |1: )(\w+)\.(\w+) `, calls) {
		types := textOf(t, "idl/thrift/"+m[1]+".thrift")
		require.True(t, strings.Contains(types, "struct "+m[2]+" {"), "%s.thrift has no %s", m[1], m[2])
	}
}

func TestEveryOpaqueFieldNamesItsFormat(t *testing.T) {
	idl := textOf(t, "idl/thrift/arion.thrift") + textOf(t, "idl/thrift/calls.thrift")
	page := regexp.MustCompile(`docs/formats/\w+\.md`)
	for _, m := range allMatches(t, `(?m)^[^/\n]*\b(?:binary|dsn\.blob)\b.*`, idl) {
		if !strings.Contains(m[0], "the user's bytes") {
			require.Regexp(t, page, m[0], "name the page of the format, or say that these are the user's bytes")
			require.FileExists(t, filepath.Join("../..", page.FindString(m[0])))
		}
	}
}
