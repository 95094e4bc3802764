package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/setting"
)

func TestOversizedBinsNameTheSetting(t *testing.T) {
	err := new(Bins).refusal("put", aerospike.TooBig, true)
	require.ErrorIs(t, err, ErrTooLarge)
	require.ErrorContains(t, err, setting.MaxValueSize)
}
