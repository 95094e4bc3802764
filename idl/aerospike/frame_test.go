package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The port is shared, so whatever else is detected is taken from another protocol.
func TestOnlyFiveBeginningsAreDetected(t *testing.T) {
	var detected []int
	for n := range 1 << 16 {
		if Detect([]byte{byte(n >> 8), byte(n), 0, 0}) {
			detected = append(detected, n)
		}
	}
	require.Equal(t, []int{0x0002, 0x0201, 0x0202, 0x0203, 0x0204}, detected)
	require.False(t, Detect([]byte{2, 3, 1, 0}))
}

func TestLargestFrame(t *testing.T) {
	_, n, err := ParseFrame([]byte{2, 3, 0, 0, 8, 0, 0, 0})
	require.NoError(t, err)
	require.Equal(t, 128<<20, n)
}
