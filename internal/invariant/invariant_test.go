package invariant

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The linker ignores a flag for a variable that does not exist, so a rename would turn all checks off in silence.
func TestTheTestScriptTurnsTheChecksOn(t *testing.T) {
	if os.Getenv("ARION_INVARIANTS") == "" {
		t.Skip("only scripts/test.sh promises the checks")
	}
	require.True(t, On)
}
