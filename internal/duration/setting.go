package duration

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// InSetting converts a duration with a unit, such as 7d, to the plain number that the servers expect for the
// named table setting. Any other value is returned unchanged.
func InSetting(name, value string) string {
	s := setting.Find(name)
	switch {
	case s == nil:
	case name == setting.DefaultTTLName:
		if ttl, ok := TTL(value); ok {
			return strconv.Itoa(int(ttl.Seconds()))
		}
	case strings.HasPrefix(s.Form, "seconds,"):
		return InUnits(value, time.Second)
	case strings.HasPrefix(s.Form, "milliseconds"):
		return InUnits(value, time.Millisecond)
	}
	return value
}

// TTL parses a time to live, given either as a number of seconds or in the syntax of Parse. Only a plain 0
// yields zero, which means no expiry; a duration below one second is rejected rather than rounded down to
// zero. The upper bound comes from the protocol's 32-bit field.
func TTL(text string) (_ time.Duration, ok bool) {
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n >= 0 {
		return time.Duration(n) * time.Second, true
	}
	d, err := Parse(text)
	return d.Truncate(time.Second), err == nil && d >= time.Second && d <= math.MaxInt32*time.Second
}
