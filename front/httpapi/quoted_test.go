package httpapi

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuotingIsTheSameForEveryCompiler(t *testing.T) {
	for _, p := range []params{nil, {"ttl": "1h", "by": "é\xff\"", "": ""}} {
		require.Equal(t, fmt.Sprintf("%q", p), p.quoted())
	}
	require.Equal(t, "[]", quotedList(nil))
	require.Equal(t, `["é" "\U0001fae9"]`, quotedList([]string{"é", "\U0001fae9"}), "an emoji of Unicode 16")
}
