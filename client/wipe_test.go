package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestWipeThatFailsAtALaterShardHasDoneSomething(t *testing.T) {
	for refusing, partly := range map[uint16]bool{0: false, 0x8000: true} {
		simulate(t, func(t *testing.T, s *sim) {
			for _, from := range []uint16{0, 0x8000} {
				answer(t, s, fakekv.Match{RPC: frame.RPCArionWipe, Partition: 1 + int(key.PartitionAt(from, 8))}, func(*arion.WipeRequest) frame.Message {
					if from == refusing {
						return &arion.WipeResponse{Status: int32(code.StatusInvalidArgument)}
					}
					return &arion.WipeResponse{EndSlot: int32(from) + 0x8000}
				})
			}
			err := s.tab.Wipe(t.Context(), client.Wipe{All: true})
			require.Error(t, err)
			require.Equal(t, partly, client.IsUnknownOutcome(err), "%v", err)
		})
	}
}
