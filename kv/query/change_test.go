package query

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPassesOverMoreKeysThanFitGiveEachOnce(t *testing.T) {
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprintf("%02d", i))
	}
	for _, maxBytes := range []int{1, 300, maxKeyBytes} {
		var got []string
		for from := []byte{}; from != nil; {
			set := keySet{from: from, maxBytes: maxBytes}
			for i := range 250 { // out of order, and with repetitions
				set.add([]byte(want[i*37%100]))
				require.LessOrEqual(t, len(set.keys), maxBytes/keyOverhead+1)
			}
			set.sort()
			for _, k := range set.keys {
				got = append(got, string(k))
			}
			from = set.below
		}
		require.Equal(t, want, got)
	}
}
