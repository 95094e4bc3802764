package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// An expression can store such a result, so entries of level 1 must keep their order.
func TestOrderOfResultsFromAnUnorderedList(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": listOf(30, 50, 10, 40, 20)})
	for name, c := range map[string]struct{ request, now, level1 []any }{
		"lowest values":    {list(26, returnValue, 0, 3), list(30, 20, 10), list(10, 20, 30)},
		"highest values":   {list(26, returnValue, -2), list(40, 50), list(40, 50)},
		"middle values":    {list(26, returnValue, 1, 3), list(40, 30, 20), list(20, 30, 40)},
		"relative ranks":   {list(27, returnValue, 15, 0, 2), list(30, 20), list(20, 30)},
		"all other values": {list(26, returnValue|returnInverted, 0, 2), list(30, 50, 40), list(30, 40, 50)},
		"ranks of values":  {list(23, returnRank, list(50, 10, 30)), list(4, 0, 2), list(0, 2, 4)},
	} {
		for level1, want := range map[bool][]any{false: c.now, true: c.level1} {
			_, results, code := Apply(stored, []Op{onB(OpCDTRead, c.request...)}, Env{Level1: level1})
			require.Equal(t, OK, code, name)
			requireValue(t, want, value{results[0].Particle, results[0].Value}, name, level1)
		}
	}
}
