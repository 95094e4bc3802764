package client

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
)

func TestErrorNameFromAServerIsMadeHarmless(t *testing.T) {
	e := codeError([]byte("\x1b[2J\n\xff" + strings.Repeat("x", 70)))
	require.Equal(t, "server returned ?[2J??"+strings.Repeat("x", 58), e.Hint)
	require.Equal(t, code.ClassUnknownOutcome, e.Code.Class(), "a name that the client does not know may mean anything")
}
