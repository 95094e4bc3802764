package shard

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

func checksums(t *testing.T, c *cluster) []Checksum {
	var sums []Checksum
	for _, n := range c.nodes {
		s, err := n.shard(0).Checksum(context.Background())
		require.NoError(t, err)
		sums = append(sums, s)
	}
	return sums
}

// Replicas at the same index agree, and one that differs by a bit does not.
func TestChecksumsAgree(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		for i := range 50 {
			c.put(0, fmt.Sprintf("k%d", i), "v")
		}
		var sums []Checksum
		eventually(t, "equal index everywhere", func() bool {
			sums = checksums(t, c)
			return sums[0].AppliedIndex == sums[1].AppliedIndex && sums[1].AppliedIndex == sums[2].AppliedIndex
		})
		require.Equal(t, sums[0], sums[1])
		require.Equal(t, sums[1], sums[2])
		require.EqualValues(t, 50, sums[0].Records)
		require.Positive(t, sums[0].ClockMS)

		h, err := c.nodes[0].shard(0).Acquire()
		require.NoError(t, err)
		defer h.Release()
		name := key.AppendStored(nil, []byte("k7"), nil)
		stored, found, err := h.Get(name, nil)
		require.NoError(t, err)
		require.True(t, found)
		stored[len(stored)-1] ^= 1
		var b engine.Batch
		b.Put(name, stored)
		require.NoError(t, h.Apply(&b))
		damaged := checksums(t, c)
		require.NotEqual(t, damaged[0].Sum, damaged[1].Sum)
		require.Equal(t, damaged[1], damaged[2])
	})
}

// A replica that has purged what expired agrees with one that has not.
func TestChecksumIgnoresExpired(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "stays", "v")
		_, leader := c.leader(0)
		past := record.SecondsAt(uint64(time.Now().UnixMilli())) - 10
		_, err := do(leader, &kv.Put{Key: recordKey("gone"), Value: []byte("v"), Expire: past})
		require.NoError(t, err)
		require.NoError(t, leader.Compact(context.Background(), engine.CompactOptions{}))
		var sums []Checksum
		eventually(t, "equal index everywhere", func() bool {
			sums = checksums(t, c)
			return sums[0].AppliedIndex == sums[1].AppliedIndex && sums[1].AppliedIndex == sums[2].AppliedIndex
		})
		require.Equal(t, sums[0], sums[1])
		require.Equal(t, sums[1], sums[2])
		require.EqualValues(t, 1, sums[0].Records)
	})
}

func TestEveryPartOfARecordChangesTheChecksum(t *testing.T) {
	s, seen := newSolo(t), map[string]bool{}
	for _, tc := range []struct {
		name, value string
		header      record.Header
	}{
		{"k", "v", record.Header{}}, {"l", "v", record.Header{}}, {"k", "w", record.Header{}},
		{"k", "v", record.Header{Index: 1}}, {"k", "v", record.Header{WriteTimeMS: 1}}, {"k", "v", record.Header{Expire: 9}},
	} {
		var b engine.Batch
		b.DeleteRange(key.AllSlots.Bounds())
		b.PutHeader(recordKey(tc.name), tc.header, []byte(tc.value))
		require.NoError(t, s.live().Apply(&b))
		sum := s.sum()
		require.EqualValues(t, 1, sum.Records)
		require.False(t, seen[sum.Sum], "%+v", tc)
		seen[sum.Sum] = true
	}
}
