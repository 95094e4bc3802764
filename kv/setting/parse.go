package setting

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxInt32 = 1<<31 - 1
	// maxUnixSec ends the year 9999: more is probably milliseconds.
	maxUnixSec = 253402300799
	// minSlowMS keeps a careless threshold from logging every request.
	minSlowMS = 20
	// maxPauseMS is beyond any client's patience; a longer one is a typing error.
	maxPauseMS = 60_000
	// maxRate keeps sums exact in float64 and in nanoseconds.
	maxRate = 1 << 50
	// maxTimes is one per hour: a compaction rewrites everything.
	maxTimes = 24
)

// into builds a Setting.parse from a parser for the value and a function that selects its field in
// Values. The field is left unchanged on an error.
func into[T any](parse func(string) (T, error), place func(*Values) *T) func(*Values, string) error {
	return func(v *Values, text string) error {
		x, err := parse(text)
		if err == nil {
			*place(v) = x
		}
		return err
	}
}

// number returns a parser for a decimal number from low to high, inclusive. Signs and spaces are
// not accepted, and low must not be negative.
func number[T int | int64 | uint32 | uint64](low, high T) func(string) (T, error) {
	return func(text string) (T, error) {
		n, err := strconv.ParseUint(text, 10, 63)
		if err != nil || n < uint64(low) || n > uint64(high) {
			return 0, fmt.Errorf("not a number from %d to %d", low, high)
		}
		return T(n), nil
	}
}

// size returns a parser for a byte count with an optional binary unit, such as 512KB, 4MB or 1G.
// The digits are parsed with correspondingly fewer bits, so applying the unit cannot overflow.
func size[T int | uint64](low, high T) func(string) (T, error) {
	return func(text string) (T, error) {
		digits, shift := strings.TrimSuffix(strings.ToUpper(text), "B"), 0
		for i, unit := range []string{"K", "M", "G"} {
			if n, ok := strings.CutSuffix(digits, unit); ok {
				digits, shift = n, 10*(i+1)
				break
			}
		}
		n, err := strconv.ParseUint(digits, 10, 63-shift)
		if n <<= shift; err != nil || n < uint64(low) || n > uint64(high) {
			return 0, fmt.Errorf("not a size from %d to %d bytes", low, high)
		}
		return T(n), nil
	}
}

func millis(low int64) func(string) (time.Duration, error) {
	return func(text string) (time.Duration, error) {
		n, err := number(low, maxInt32)(text)
		return time.Duration(n) * time.Millisecond, err
	}
}

func verbatim(text string) (string, error) { return text, nil }

func seconds(text string) (time.Duration, error) {
	n, err := number[int64](0, maxInt32)(text)
	return time.Duration(n) * time.Second, err
}

// boolean takes what the admin tools write: true, false, 1 and 0.
func boolean(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "1":
		return true, nil
	case "false", "0":
		return false, nil
	}
	return false, errors.New("not a boolean")
}

func negated(text string) (bool, error) {
	v, err := boolean(text)
	return !v, err
}

// word returns a parser for an enumeration. The position of a word is its value, so words must be
// in the order of the constants. An empty word reserves a value that cannot be set.
func word[T ~uint8](words ...string) func(string) (T, error) {
	return func(text string) (T, error) {
		i := slices.Index(words, text)
		if i < 0 || text == "" {
			return 0, errors.New("unknown word")
		}
		return T(i), nil
	}
}

var (
	audited  = word[Audited]("none", "writes", "all")
	bottom   = word[Bottom]("", "force", "skip")
	keyOrder = word[KeyOrder]("hierarchical", "natural")
	model    = word[Model]("records", "ordered", "bins")
	scenario = word[Scenario]("normal", "prefer_write", "bulk_load")
)

// level accepts only -1 as the target level of a compaction, and stores nothing.
func level(_ *Values, text string) error {
	if text != "-1" {
		return errors.New("the compaction level cannot be chosen, because it depends on the data size")
	}
	return nil
}

// deny parses ACTION*SCOPE, for example "timeout*write".
func deny(text string) (Deny, error) {
	action, scope, _ := strings.Cut(text, "*")
	d := Deny{
		Reads:       scope == "all" || scope == "read",
		Writes:      scope == "all" || scope == "write",
		Reconfigure: action == "reconfig",
		Standby:     action == "standby",
	}
	if (action != "timeout" && !d.Reconfigure && !d.Standby) || !(d.Reads || d.Writes) {
		return Deny{}, errors.New("unknown rule")
	}
	return d, nil
}

// timesOfDay returns minutes since midnight, ascending.
func timesOfDay(text string) ([]int, error) {
	var minutes []int
	for _, part := range strings.Split(text, ",") {
		h, m, _ := strings.Cut(strings.TrimSpace(part), ":")
		hour, errHour := number(0, 23)(h)
		minute, errMinute := number(0, 59)(m)
		if errHour != nil || errMinute != nil || len(m) != 2 {
			return nil, fmt.Errorf("%q is not a time of day", part)
		}
		minutes = append(minutes, hour*60+minute)
	}
	slices.Sort(minutes)
	minutes = slices.Compact(minutes)
	if len(minutes) > maxTimes {
		return nil, fmt.Errorf("%d times of day exceed the limit of %d", len(minutes), maxTimes)
	}
	return minutes, nil
}

// throttle parses a comma-separated list of N*delay*MS and N*reject*MS, each at most once. N is a
// rate per second (see rate) and MS the pause in milliseconds.
func throttle(text string) (t Throttle, err error) {
	for _, part := range strings.Split(text, ",") {
		f := strings.Split(part, "*")
		if len(f) != 3 {
			return Throttle{}, fmt.Errorf("%q must have three parts separated by *", part)
		}
		limit := map[string]*Limit{"delay": &t.Delay, "reject": &t.Reject}[f[1]]
		switch {
		case limit == nil:
			return Throttle{}, fmt.Errorf("%q is neither delay nor reject", f[1])
		case limit.PerSec != 0:
			return Throttle{}, fmt.Errorf("%s is given twice", f[1])
		}
		if limit.PerSec, err = rate(f[0], 1000); err != nil {
			return Throttle{}, fmt.Errorf("%q is %w", f[0], err)
		}
		ms, err := number(0, maxPauseMS)(f[2])
		if err != nil {
			return Throttle{}, fmt.Errorf("%q is %w", f[2], err)
		}
		limit.Pause = time.Duration(ms) * time.Millisecond
	}
	return t, nil
}

// throttleOfReadBytes is like throttle, but also accepts a bare rate, which means rejecting
// everything above it. A list must have a reject part, since the size of a read is known too late
// to delay it.
func throttleOfReadBytes(text string) (Throttle, error) {
	if n, err := rate(text, 1<<10); err == nil {
		return Throttle{Reject: Limit{PerSec: n}}, nil
	}
	t, err := throttle(text)
	if err == nil && t.Reject.PerSec == 0 {
		return Throttle{}, errors.New("a reject rule (N*reject*MS) is required")
	}
	return t, err
}

// rate parses N, NK or NM, where K multiplies by kilo and M by its square. As in Pegasus, kilo is
// 1000 in a list and 1024 in a bare rate. Zero is rejected as ambiguous: delete the setting for no
// limit, or use replica.deny_client_request to block all requests.
func rate(text string, kilo int64) (float64, error) {
	digits, unit := text, int64(1)
	if n, ok := strings.CutSuffix(text, "K"); ok {
		digits, unit = n, kilo
	} else if n, ok := strings.CutSuffix(text, "M"); ok {
		digits, unit = n, kilo*kilo
	}
	n, err := number(1, maxRate/unit)(digits)
	return float64(n * unit), err
}

func powerOfTwo(text string) (int, error) {
	n, err := number[int](1, 1<<16)(text)
	if err == nil && n&(n-1) != 0 {
		return 0, errors.New("not a power of two")
	}
	return n, err
}
