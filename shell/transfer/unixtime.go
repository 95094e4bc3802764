package transfer

import (
	"fmt"
	"math"
	"math/big"
	"time"
)

// unixTimeOfField is the unixReader for document fields. Unlike expiry times, these times are often far in
// the past, and their full precision is preserved.
func unixTimeOfField(n float64, text string) (time.Time, error) {
	if n == math.MaxInt64 { // means "never"
		return unixTime(n, text)
	}
	const advice = "write it as a date, such as 1971-01-31T12:00:00Z, or give the column the type number"
	if t, err := time.Parse("200601021504", text); err == nil && 1900 <= t.Year() && t.Year() < 2200 {
		return time.Time{}, fmt.Errorf("%s can be Unix milliseconds or %s; %s", text, t.Format(time.DateTime), advice)
	}
	unit := unitOfUnixTime(n)
	if unit == 0 {
		return time.Time{}, fmt.Errorf("the size of %.60s does not show which unit of time it counts; %s", text, advice)
	}
	exact, ok := new(big.Rat).SetString(text)
	if !ok {
		return time.Time{}, errNoTime(text)
	}
	total := new(big.Int).Mul(exact.Num(), big.NewInt(unit.Nanoseconds()))
	total.Div(total, exact.Denom())
	seconds, nanoseconds := new(big.Int).DivMod(total, big.NewInt(1e9), new(big.Int))
	return time.Unix(seconds.Int64(), nanoseconds.Int64()), nil
}

// lastDay is midnight at the start of 31 December 9999, in Unix seconds.
const lastDay = 253402214400

// unitOfUnixTime guesses the unit of the Unix timestamp n. It chooses the unit for which the resulting time is 3
// to 317 years before or after 1970. It returns 0 if the unit is ambiguous.
func unitOfUnixTime(n float64) time.Duration {
	for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond} {
		seconds := n / float64(time.Second/unit)
		switch {
		case 1e8 <= math.Abs(seconds) && math.Abs(seconds) < 1e10:
			return unit
		case lastDay-86400 <= seconds && seconds < lastDay+86400: // the conventional date for "never"
			return unit
		// could also mean "never", or January 1978 in the next smaller unit
		case year9999 <= seconds && seconds < year10000:
			return 0
		}
	}
	if 1e18 <= n && n < math.MaxInt64 { // with one digit fewer, it could be Windows or .NET ticks
		return time.Nanosecond
	}
	return 0
}
