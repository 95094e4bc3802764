package shard

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// numbered stores records with the versions 0 to n-1, in key order. The odd ones expire.
func (s *solo) numbered(n, keyBytes int, expire uint32) {
	var b engine.Batch
	for i := range n {
		k := key.AppendStored(nil, []byte("h"), fmt.Appendf(nil, "%0*d", keyBytes, i))
		b.PutHeader(k, record.Header{Index: uint64(i), Expire: uint32(i%2) * expire}, nil)
	}
	require.NoError(s.t, s.live().Apply(&b))
}

func TestScanEndsWhereItsVisitorSays(t *testing.T) {
	s := newSolo(t)
	s.numbered(pageRows+2, 5, 0)
	for _, tc := range []struct {
		at, visited int
		says, want  error
	}{
		{-1, pageRows + 2, nil, nil},
		{0, 1, errEnough, nil},
		{pageRows - 1, pageRows, errEnough, nil},
		{pageRows, pageRows + 1, errInjected, errInjected},
	} {
		visited := 0
		err := scanRecords(s.live(), engine.IterOptions{}, func(_, _ []byte, h record.Header) error {
			require.Equal(t, uint64(visited), h.Index)
			if visited++; visited-1 == tc.at {
				return tc.says
			}
			return nil
		})
		require.Equal(t, tc.want, err)
		require.Equal(t, tc.visited, visited)
		require.Zero(t, s.live().Stats().OpenIters)
	}
}

func TestRecordWithoutAHeaderIsDamage(t *testing.T) {
	for name, walk := range map[string]func(*solo) (any, error){
		"consumer":    func(s *solo) (any, error) { return s.CopyFrom(feed.Position{History: 1}, nil, pageBytes) },
		"duplication": func(s *solo) (any, error) { return s.CopyPart(nil, pageBytes) },
		"checksum":    func(s *solo) (any, error) { return s.Checksum(t.Context()) },
	} {
		s := newSolo(t)
		var b engine.Batch
		b.Put(recordKey("k"), []byte("short"))
		require.NoError(t, s.live().Apply(&b))
		_, err := walk(s)
		require.ErrorIs(t, err, engine.ErrCorruption, name)
		require.Error(t, s.Damage(), name)
	}
}
