package admin

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
)

// A wipedTable has one shard, which has a wipe.
type wipedTable struct{ toolapi.Table }

func (wipedTable) DuplicateRules(context.Context, uint16, []byte, []byte) (toolapi.Duplicated, error) {
	return toolapi.Duplicated{Slots: key.AllSlots, Rules: []byte("a wipe")}, nil
}

// A pagedTable has two shards. Each takes two calls to check, and the very last call returns hidden and err.
type pagedTable struct {
	toolapi.Table
	hidden bool
	err    error
	calls  []string
}

func (p *pagedTable) DuplicateRules(_ context.Context, slot uint16, _, from []byte) (toolapi.Duplicated, error) {
	p.calls = append(p.calls, fmt.Sprintf("%d %s", slot, from))
	page := toolapi.Duplicated{Slots: key.Slots{From: uint32(slot), To: uint32(slot) + key.SlotCount/2}}
	switch {
	case len(from) == 0:
		page.Next = []byte("next")
	case slot > 0:
		page.Hidden = p.hidden
		return page, p.err
	}
	return page, nil
}

func TestCheckOfEarlierWipesReadsEveryPage(t *testing.T) {
	check := func(kept *pagedTable) error {
		err := checkWipesOf(t.Context(), linkedTable{Table: wipedTable{}}, linkedTable{Table: kept})
		require.Equal(t, []string{"0 ", "0 next", "32768 ", "32768 next"}, kept.calls)
		return err
	}
	require.NoError(t, check(&pagedTable{}))
	require.ErrorIs(t, check(&pagedTable{hidden: true}), ErrState)
	require.ErrorContains(t, check(&pagedTable{err: client.ErrDenied}), "requires the read right")

	var failure *Failure
	require.ErrorAs(t, check(&pagedTable{err: client.ErrTimeout}), &failure)
	require.ErrorIs(t, failure, client.ErrTimeout)
	require.Contains(t, failure.Advice, "--timeout")
}
