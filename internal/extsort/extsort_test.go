package extsort

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

type memorySpool struct {
	bytes.Buffer
	readErr error
}

func (s *memorySpool) Reader() *io.SectionReader { return io.NewSectionReader(s, 0, int64(s.Len())) }

func (s *memorySpool) ReadAt(b []byte, at int64) (int, error) {
	if s.readErr != nil {
		return 0, s.readErr
	}
	return copy(b, s.Bytes()[at:]), nil
}

func randomKey(r *rand.Rand) string {
	key := make([]byte, r.IntN(12))
	for i := range key {
		key[i] = byte(r.IntN(2))
	}
	return string(key)
}

func TestSorterReturnsAllKeysInOrder(t *testing.T) {
	r := seed.Rand(t)
	for _, memory := range []int{1, 100, 1 << 20} {
		s := Sorter{Spool: new(memorySpool), Memory: memory}
		var want, got []string
		for range 500 {
			want = append(want, "shared"+randomKey(r))
			require.NoError(t, s.Add([]byte(want[len(want)-1])))
			require.Less(t, len(s.buffer), memory+100)
		}
		require.NoError(t, s.Each(func(key []byte) { got = append(got, string(key)) }))
		slices.Sort(want)
		require.Equal(t, want, got)
	}
}

func TestMergeEqualsASortInMemory(t *testing.T) {
	skip.IfShort(t)
	r := seed.Rand(t)
	valueOf := func(key string) []byte { return bytes.Repeat([]byte(key), len(key)%4*min(len(key), 20)) }
	for range 40 {
		s := Runs{Spool: new(memorySpool), Reverse: r.IntN(2) == 0, Distinct: r.IntN(2) == 0, Limit: r.IntN(2) * r.IntN(9)}
		sort := func(keys []string) {
			slices.Sort(keys)
			if s.Reverse {
				slices.Reverse(keys)
			}
		}
		var want []string
		for range r.IntN(4 * maxStoredRuns) {
			keys := make([]string, r.IntN(6))
			for i := range keys {
				keys[i] = randomKey(r)
				if r.IntN(300) == 0 {
					keys[i] += strings.Repeat("x", r.IntN(2*blockBytes))
				}
			}
			sort(keys)
			var run []byte
			for _, key := range keys {
				run = AppendEntry(run, []byte(key), valueOf(key))
			}
			s.Add(run)
			want = append(want, keys...)
			if r.IntN(2) == 0 {
				_, err := s.Spill()
				require.NoError(t, err)
			}
		}
		sort(want)
		if s.Distinct {
			want = slices.Compact(want)
		}
		m := s.Merge()
		if s.Limit > 0 {
			want = want[:min(s.Limit, len(want))]
		}
		for _, wanted := range want {
			key, value, err := m.Next()
			require.NoError(t, err)
			require.Equal(t, wanted, string(key))
			require.True(t, bytes.Equal(valueOf(wanted), value))
		}
		require.True(t, s.Limit > 0 || !m.More())
	}
}

func TestMergeReportsAnUnreadableSpool(t *testing.T) {
	spool := new(memorySpool)
	s := Runs{Spool: spool}
	s.Add(AppendEntry(nil, []byte("key"), make([]byte, 2*blockBytes)))
	_, err := s.Spill()
	require.NoError(t, err)
	spool.readErr = errors.New("input/output error")
	_, _, err = s.Merge().Next()
	require.ErrorIs(t, err, spool.readErr)
}
