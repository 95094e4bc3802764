package transfer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
	"github.com/arionkv/arion/test/seed"
)

func TestKeyCheckFindsExactlyTheDifferentRecordsOfAKey(t *testing.T) {
	random, long := seed.Rand(t), strings.Repeat("x", 300)
	part := func() []byte { return []byte(pick(random, "", "a", "\x00", "a\x00", "a\x00\x00", long+"a", long+"b")) }
	for range 300 {
		k, values := NewKeyCheck(Options{}), map[string]string{}
		differ := false
		k.sorter.Memory = pick(random, 1000, keyCheckMemory)
		for line := range int64(10) {
			r := Record{HashKey: part(), SortKey: part(), Value: []byte(pick(random, "1", "2"))}
			key := fmt.Sprintf("%q %q", r.HashKey, r.SortKey)
			differ = differ || (values[key] != "" && values[key] != string(r.Value))
			values[key] = string(r.Value)
			require.NoError(t, k.Add(r, line))
		}
		found, err := k.Conclude(func(int, int64) string { return "" })
		require.NoError(t, err)
		require.NoError(t, k.Close())
		require.Equal(t, differ, slices.Contains(warn.CodesOf(found), warn.DuplicateKey.Name), values)
	}
}

func BenchmarkKeyCheck(b *testing.B) {
	for b.Loop() {
		k := NewKeyCheck(Options{})
		var key []byte
		for line := range int64(3_000_000) {
			key = fmt.Appendf(key[:0], "user%x", uint32(line*2654435761))
			if err := k.Add(Record{HashKey: key}, line); err != nil {
				b.Fatal(err)
			}
		}
		_, err := k.Conclude(func(int, int64) string { return "" })
		require.NoError(b, err)
		require.NoError(b, k.Close())
	}
}
