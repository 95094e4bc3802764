package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func TestCutOp(t *testing.T) {
	const touch = "\x00\x00\x00\x04\x0b\x00\x00\x00"
	op, rest, ok := CutOp([]byte(writeOp + touch))
	require.True(t, ok)
	require.Equal(t, bins.Op{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "a", Value: []byte("v")}, op)
	_ = append(op.Value, '!')
	require.Equal(t, touch, string(rest), "a value does not lend the bytes behind it")

	for _, b := range []string{"", touch[:7], writeOp[:9], "\x00\x00\x00\x03\x0b\x00\x00\x00", "\xff\xff\xff\xff\x0b\x00\x00\x00", "\x00\x00\x00\x05\x01\x00\x00\x02ab"} {
		_, _, ok := CutOp([]byte(b))
		require.False(t, ok, "%q", b)
	}
}
