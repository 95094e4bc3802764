package clock

import (
	"fmt"
	"os"
	"time"
)

// sleep detects that the machine was suspended, by comparing its uptime, which includes such
// periods, with the monotonic clock, which does not. Clock.mu guards it.
type sleep struct {
	uptime func() time.Duration
	at     time.Time
	up     time.Duration
}

// slept returns how long the machine was suspended since the last usable reading. Up to leap is
// ignored as noise.
func (s *sleep) slept(running func() time.Time) time.Duration {
	now, up := running(), s.uptime()
	if up == 0 || running().Sub(now) > leap/10 {
		return 0 // not known, or not at one moment: the process was held up in between
	}
	before := *s
	s.at, s.up = now, up
	if d := up - before.up - now.Sub(before.at); before.up > 0 && d > leap {
		return d
	}
	return 0
}

// machineUptime includes times of sleep; 0 where the system does not tell.
func machineUptime() time.Duration {
	raw, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return 0
	}
	var seconds float64
	if _, err := fmt.Sscan(string(raw), &seconds); err != nil {
		return 0
	}
	return time.Duration(seconds * float64(time.Second))
}
