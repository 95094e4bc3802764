package obs

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
)

func TestSteadyStreamIsHeardOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th, heard := NewThrottle(10), map[int]int{}
		for now := range 25 {
			if suppressed, ok := th.Allow("key"); ok {
				heard[now] = suppressed
			}
			time.Sleep(1)
		}
		require.Equal(t, map[int]int{0: 0, 10: 9, 20: 9}, heard)
	})
}

func TestOldKeysAreForgottenFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := NewThrottle(time.Second)
		for i := range maxThrottleKeys - 1 {
			th.Allow(strconv.Itoa(i))
		}
		time.Sleep(time.Second)
		th.Allow("recent")
		th.Allow("one too many")
		_, ok := th.Allow("recent")
		require.False(t, ok)
		require.Len(t, th.keys, 2)
	})
}

func TestHiddenLineDoesNotSilenceAVisibleOne(t *testing.T) {
	log, lines := test.NewNullLogger()
	th := NewThrottle(time.Hour)
	th.Log(logrus.NewEntry(log), logrus.DebugLevel, "key", "hidden")
	th.Log(logrus.NewEntry(log), logrus.ErrorLevel, "key", "visible")
	require.Len(t, lines.AllEntries(), 1)
}
