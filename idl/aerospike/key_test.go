package aerospike

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

// As real clients compute them.
func TestDigestsOfEachTypeOfKey(t *testing.T) {
	for _, tc := range []struct {
		set, key, digest string
		partition        int
	}{
		{"", "\x03a", "79e55340ff2911fc794c49ec2a8175bd9d7ca04c", 1401},
		{"demo", "\x03", "6253653507ba82c3f57c87af2f86d39033149e0c", 866},
		{"demo", "\x01\x00\x00\x00\x00\x00\x00\x00\x01", "b7f4b83889e2da67de683e1df6919a1eacc446c8", 1207},
		{"demo", "\x01\xff\xff\xff\xff\xff\xff\xff\xff", "e9d49a24c3debdc5a6d551d3e7087999a263bb97", 1257},
		{"demo", "\x04\x01\x02\x03", "ff31c926fbef445648ce63ca72a698a5473425c1", 511},
	} {
		digest := Digest(tc.set, []byte(tc.key))
		require.Equal(t, tc.digest, hex.EncodeToString(digest))
		require.Equal(t, tc.partition, PartitionOf(digest))
	}
	require.Equal(t, Digest("<ERO~MRT", []byte{1, 0x80, 0, 0, 0, 0, 0, 0, 2}), MonitorDigest(1<<63+2))
}
