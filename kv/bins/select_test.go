package bins

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// selectModel goes depth levels down into v, through the children whose index is not skipped. It
// returns the elements at that level, and v without them.
func selectModel(v any, depth, skipped int) (found []any, rest any) {
	var items []any
	width := 1
	switch v := v.(type) {
	case []any:
		items = v
	case pairs:
		items, width = v, 2
	default:
		return nil, v
	}
	var kept []any
	for i, item := range slices.Collect(slices.Chunk(items, width)) {
		key, child := item[:width-1], item[width-1]
		switch {
		case i == skipped:
			kept = append(kept, item...)
		case depth == 1:
			found = append(found, child)
		default:
			below, rest := selectModel(child, depth-1, skipped)
			found = append(found, below...)
			kept = append(append(kept, key...), rest)
		}
	}
	if width == 2 {
		return found, pairs(kept)
	}
	return found, kept
}

// There are no recordings of selections. In trees that mix lists, maps and scalars, a removal must
// take exactly what a read of the same path returns, and indexes must not shift while it does so.
func TestSelectionsAgainstModel(t *testing.T) {
	d, selected := newDice(30), 0
	for range 200 {
		tree := list(d.pairs(6, 3), d.value(3), d.values(6, 3))
		depth, skipped := 1+d.IntN(3), d.IntN(4)
		path := times(depth, stepChildren, list(exNe, list(exElement, int(typeInteger), 2), skipped))
		found, rest := selectModel(tree, depth, skipped)

		requireExamples(t, OpCDTRead, []example{{tree, list(selectInPath, path, selectValues), found}})
		requireExamples(t, OpCDTModify, []example{{tree, list(selectInPath, path, selectChange, list(exRemove)), rest}})
		selected += len(found)
	}
	require.Greater(t, selected, 500)
}

// A failure deep inside fails the whole selection, although other branches have succeeded.
func TestFailureInOneBranchOfASelection(t *testing.T) {
	tree := list(list(1), list("two"), list(3))
	positive := list(exGt, elementOf(typeInteger), 0)
	requireExamples(t, OpCDTRead, []example{
		{tree, list(selectInPath, list(stepChildren, true, stepChildren, positive), selectValues), Parameter},
	})
	requireExamples(t, OpCDTModify, []example{
		{tree, list(selectInPath, times(2, stepChildren, true), selectChange, positive), NotApplicable},
	})
}
