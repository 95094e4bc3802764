package spareproc

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSleepEndsByTimeoutOrByASync(t *testing.T) {
	var syncs atomic.Int32
	require.Eventually(t, func() bool { return sleep(&syncs, time.Millisecond) }, time.Minute, time.Millisecond)
	syncs.Add(1)
	require.False(t, sleep(&syncs, time.Hour))
}
