package transfer

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
	"github.com/arionkv/arion/test/seed"
)

func TestSorterMergesItsRuns(t *testing.T) {
	dir, random := t.TempDir(), seed.Rand(t)
	t.Setenv("TMPDIR", dir)
	for _, limit := range []int{1, 100, 1 << 20} {
		s := sorter{limit: limit}
		var want, got []string
		for range 500 {
			want = append(want, randomText(random, "\x00"))
			require.NoError(t, s.add([]byte(want[len(want)-1])))
			require.Less(t, len(s.buffer), limit+100)
		}
		require.NoError(t, s.each(func(entry []byte) { got = append(got, string(entry)) }))
		require.NoError(t, s.close())
		slices.Sort(want)
		require.Equal(t, want, got)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestKeyCheckFindsExactlyTheDifferentRecordsOfAKey(t *testing.T) {
	random, long := seed.Rand(t), strings.Repeat("x", 300)
	part := func() []byte { return []byte(pick(random, "", "a", "\x00", "a\x00", "a\x00\x00", long+"a", long+"b")) }
	for range 300 {
		k, values := NewKeyCheck(Options{}), map[string]string{}
		differ := false
		k.sorter.limit = pick(random, 1000, keyCheckMemory)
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
