package console

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCallerCanGiveAChecksumMoreTime(t *testing.T) {
	require.Equal(t, time.Hour, checksumLimit([]string{"1.0", time.Hour.String()}))
	for _, args := range [][]string{nil, {"1.0"}, {"1.0", "2.0"}, {"1.0", "0"}} {
		require.Equal(t, checksumTimeout, checksumLimit(args), args)
	}
}
