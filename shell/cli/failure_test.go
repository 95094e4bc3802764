package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion/fault"
)

// The operations are those that package admin names.
func TestRefusalsNameOperations(t *testing.T) {
	files, err := filepath.Glob("../../client/admin/*.go")
	require.NoError(t, err)
	var source strings.Builder
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		source.Write(b)
	}
	for _, r := range refusals {
		for _, op := range strings.Fields(r.ops) {
			require.Contains(t, source.String(), `"`+op+`"`)
		}
	}
}

// Clusters of Pegasus have tables with any name; a hint is there to be pasted.
func TestAsWord(t *testing.T) {
	for text, want := range map[string]string{"usage_stat": "usage_stat", "a:b-c.d": "a:b-c.d", "a b": `"a b"`, "": `""`, "a;b": `"a;b"`, "a\nb": `"a\nb"`} {
		require.Equal(t, want, AsWord(text))
	}
}

func TestAdviceFitsTheRefusal(t *testing.T) {
	for c, advice := range map[fault.Code]string{fault.Unavailable: "repeat the command", fault.Invalid: "help cluster status"} {
		f := failureOf(&admin.Refusal{Text: "no", Code: c}, "cluster status")
		require.Contains(t, f.Try, advice)
		require.Equal(t, ExitFailed, f.Exit)
	}
}
