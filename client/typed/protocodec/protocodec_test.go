package protocodec

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestRoundTrip(t *testing.T) {
	codec := New[*durationpb.Duration]()
	for _, d := range []time.Duration{0, 1500 * time.Millisecond} {
		data, err := codec.Marshal(durationpb.New(d))
		require.NoError(t, err)
		got, err := codec.Unmarshal(data)
		require.NoError(t, err)
		require.NotNil(t, got)
		require.Equal(t, d, got.AsDuration())
	}
	_, err := codec.Unmarshal([]byte{0xff})
	require.Error(t, err)
}
