package aerospike

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
)

func TestCompressedAnswers(t *testing.T) {
	s := &session{front: &Front{budget: admission.NewBudget(1 << 20)}}
	s.replyOp(make([]byte, 1000))
	large := len(s.out)
	s.last(aerospike.OK)
	var frames [][]byte
	eachFrame(compressed(s.out), func(frame []byte) { frames = append(frames, frame) })
	require.Len(t, frames, 2)
	require.Less(t, len(frames[0]), 100)
	_, body, err := s.unpack(frames[0][aerospike.FrameHeaderLen:])
	require.NoError(t, err)
	require.Equal(t, s.out[aerospike.FrameHeaderLen:large], body)
	require.Equal(t, s.out[large:], frames[1], "a small one stays plain")
}

func TestWhichFramesAreCompressed(t *testing.T) {
	for size, want := range map[int]bool{128: false, 129: true, zlibWindow - 1: true, zlibWindow: false, zlibWindow + 1: true, 2 * zlibWindow: false} {
		got := compressed(framed(aerospike.TypeMessage, make([]byte, size-aerospike.FrameHeaderLen)))
		require.Equal(t, want, aerospike.Type(got[1]) == aerospike.TypeCompressed, size)
	}
	noise := make([]byte, 1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	require.Equal(t, framed(aerospike.TypeMessage, noise), compressed(framed(aerospike.TypeMessage, noise)), "it would grow")
}
