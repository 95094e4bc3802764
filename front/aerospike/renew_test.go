package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

func TestRenewal(t *testing.T) {
	r := &kv.Record{WriteTimeMS: (key.EpochUnix + 100) * 1000, Expire: 110, Version: 7}
	require.Zero(t, renewalOf(r, 80, 101))
	require.Equal(t, renewal{10, 7}, renewalOf(r, 80, 102))
	require.Zero(t, renewalOf(r, 100, 100), "nothing would be gained")
	require.Zero(t, renewalOf(r, 0, 109))
	require.Zero(t, renewalOf(r, kv.TTLNever, 109))
}
