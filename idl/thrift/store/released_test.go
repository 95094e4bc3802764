package store_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/released"
)

// The entries are the namespaces, enum values, fields and whole methods, with their numbers and types.
func TestReleasedThrift(t *testing.T) {
	text, err := os.ReadFile("../store.thrift")
	require.NoError(t, err)
	idl := regexp.MustCompile(`(?s:/\*.*?\*/)|//.*`).ReplaceAllString(string(text), "")
	idl = regexp.MustCompile(`\s+throws`).ReplaceAllString(idl, " throws")
	require.NotRegexp(t, `\b(required|include)\b`, idl)
	var entries []string
	var scope string
	for line := range strings.Lines(idl) {
		line = strings.Trim(line, " ,}\n")
		if name, opens := strings.CutSuffix(line, "{"); opens {
			scope = name
		} else if line != "" {
			entries = append(entries, scope+line)
		}
	}
	released.Check(t, "thrift", entries)
}
