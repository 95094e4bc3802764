package released

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLostEntriesCount(t *testing.T) {
	recorded := []string{"get --hex bool", "set"}
	require.Empty(t, missing(recorded, []string{"set", "new", "get --hex bool"}))
	require.Equal(t, []string{"set"}, missing(recorded, []string{"get --hex bool"}))
	require.Equal(t, []string{"get --hex bool"}, missing(recorded, []string{"get --hex string", "set"}))
}
