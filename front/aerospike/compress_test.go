package aerospike

import (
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
