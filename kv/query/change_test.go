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

func FuzzRemainder(f *testing.F) {
	keys := [][]byte{Key{HashKey: []byte("h")}.stored()}
	example := remainder{position: "k.", pending: keys, failed: keys, doubts: []doubt{{keys: keys}}}
	f.Add(example.encode())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		m, err := decodeRemainder(encoded)
		if err != nil {
			return
		}
		again, err := decodeRemainder(m.encode())
		require.NoError(t, err)
		require.Equal(t, m.encode(), again.encode())
	})
}
