package compact

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zones

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// In Berlin 2:30 is skipped on 29 March 2020, and comes twice on 25 October.
func TestDailyTimesAreLocalAcrossDaylightSaving(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	s := setting.Compaction{MaxRunning: 1, Daily: setting.Daily{Minutes: []int{2*60 + 30, 21 * 60}}}
	for _, since := range []time.Time{time.Date(2020, 3, 28, 0, 0, 0, 0, berlin), time.Date(2020, 10, 24, 0, 0, 0, 0, berlin)} {
		var began time.Time
		var times []string
		for now := since; now.Before(since.AddDate(0, 0, 3)); now = now.Add(10 * time.Minute) {
			if _, is := due(s, now, began, since); is {
				began, times = now, append(times, now.Format("15:04"))
			}
		}
		require.Regexp(t, `^02:30 21:00 0[123]:30 21:00 02:30 21:00$`, strings.Join(times, " "))
	}
}
