package events

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachTableIsNamedBeforeAnyIsRepeated(t *testing.T) {
	require.Equal(t, []string{"a.0", "a.b.0", "c.7", "a.1", "a.b.1"}, tablesFirst([]string{"a.0", "a.1", "a.b.0", "a.b.1", "c.7"}))
}
