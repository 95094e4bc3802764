package cli

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A kind of error that is missing from the table would reach scripts as FAILED.
func TestEveryKindOfErrorHasACode(t *testing.T) {
	table, err := os.ReadFile("errorcodes.go")
	require.NoError(t, err)
	sentinel := regexp.MustCompile(`(?m)^\t(Err\w+) += `)
	for prefix, path := range map[string]string{"client.": "client/errors.go", "admin.": "client/admin/admin.go"} {
		source, err := os.ReadFile("../../" + path)
		require.NoError(t, err)
		names := sentinel.FindAllSubmatch(source, -1)
		require.NotEmpty(t, names)
		for _, name := range names {
			assert.Contains(t, string(table), prefix+string(name[1])+":")
		}
	}
}

func TestKindsOfErrorsHaveDistinctCodes(t *testing.T) {
	seen := map[string]bool{}
	for kind, code := range codesOfKinds {
		assert.Regexp(t, `^[A-Z_]+$`, code, kind)
		assert.False(t, seen[code], code)
		seen[code] = true
	}
}
