package rocks

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// An empty database is compacted faster than a callback of the context can run.
func TestCancelledCompactionDoesNotBegin(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 {
		require.ErrorIs(t, s.Compact(ctx, engine.CompactOptions{}), context.Canceled)
	}
}
