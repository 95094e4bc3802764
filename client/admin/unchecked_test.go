package admin

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
)

// An uncheckedTable answers as release 1.3 does.
type uncheckedTable struct{ toolapi.Table }

func (uncheckedTable) DuplicateRules(context.Context, uint16, []byte, []byte) (toolapi.Duplicated, error) {
	return toolapi.Duplicated{Slots: key.AllSlots, Unchecked: true}, nil
}

func TestWipeThatTheOtherClusterCannotCheckIsRefused(t *testing.T) {
	old := linkedTable{Table: uncheckedTable{}}
	require.ErrorIs(t, checkWipesOf(t.Context(), linkedTable{Table: wipedTable{}}, old), ErrState)
	require.NoError(t, checkWipesOf(t.Context(), linkedTable{Table: &pagedTable{}}, old), "a table without wipes")
}
