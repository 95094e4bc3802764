package kvcode

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
)

// TestEveryStatusHasItsNumber: clients tell outcomes apart by these numbers.
func TestEveryStatusHasItsNumber(t *testing.T) {
	seen := map[code.Status]kv.Status{}
	for s := kv.OK; !strings.HasPrefix(s.String(), "status("); s++ {
		require.Less(t, int(s), len(statuses), "%s has no number", s)
		other, taken := seen[statuses[s]]
		require.False(t, taken, "%s and %s have the same number", s, other)
		seen[statuses[s]] = s
	}
	require.Len(t, statuses, len(seen))
}
