package bins

import (
	"testing"
)

// Which of several equal elements a removal by rank takes decides what is stored, so it is part of
// what a log entry means. So is the length at which the heap gives way to sorting.
func TestWhichEqualElementHasTheLowestRank(t *testing.T) {
	for name, c := range map[string]example{
		"map: the first":          {pairs{"a", 7, "b", 7, "c", 7}, list(100, returnIndex, 0), 0},
		"ordered list: the first": {flagged(times(3, 7), ordered), list(21, returnIndex, 0), 0},
		"long list: the last":     {times(4097, 7), list(21, returnIndex, 0), 4096},
		"heap: the one on top":    {times(4096, 7), list(21, returnIndex, 0), 0},
	} {
		t.Run(name, func(t *testing.T) { requireExamples(t, OpCDTRead, []example{c}) })
	}
}
