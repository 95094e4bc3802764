package redis

import (
	"math"

	"github.com/arionkv/arion/kv/object"
)

// maxWord is an upper bound on the length of any command or option name.
const maxWord = 24

// lower converts word to lower case, using buf for the result. It returns nil if word is too long to be a
// command or option name.
func lower(buf *[maxWord]byte, word []byte) []byte {
	if len(word) > maxWord {
		return nil
	}
	for i, c := range word {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		buf[i] = c
	}
	return buf[:len(word)]
}

// is reports whether arg equals word, ignoring case. word must be in lower case.
func is(arg []byte, word string) bool {
	var buf [maxWord]byte
	return string(lower(&buf, arg)) == word
}

// option looks up arg in table, ignoring case. The table's keys must be in lower case.
func option[T any](table map[string]T, arg []byte) (T, bool) {
	var buf [maxWord]byte
	v, ok := table[string(lower(&buf, arg))]
	return v, ok
}

// timeUnit describes the unit of a time in a command or reply, and whether the time is relative or absolute.
type timeUnit struct {
	ms    int64 // milliseconds per unit
	flags object.Flags
}

var (
	seconds     = timeUnit{1000, object.Timed}
	millis      = timeUnit{1, object.Timed}
	unixSeconds = timeUnit{1000, object.Timed | object.Absolute}
	unixMillis  = timeUnit{1, object.Timed | object.Absolute}

	timeOptions = map[string]timeUnit{"ex": seconds, "px": millis, "exat": unixSeconds, "pxat": unixMillis}
	conditions  = map[string]object.Flags{"nx": object.IfAbsent, "xx": object.IfPresent, "gt": object.IfLater, "lt": object.IfEarlier}
)

// toMS converts n to milliseconds. ok is false if the conversion overflows, or if the resulting point in time
// is later than limitMS.
func (u timeUnit) toMS(q *request, n, limitMS int64) (ms int64, ok bool) {
	if n > limitMS/u.ms || n < math.MinInt64/u.ms {
		return 0, false
	}
	ms = n * u.ms
	const surelyFits = 1 << 40 // avoids reading the clock in the common case
	return ms, u.flags&object.Absolute != 0 || ms < surelyFits || ms <= limitMS-q.nowMS()
}

// lifetime parses the expiry argument of SET and similar commands, which must be positive.
func (u timeUnit) lifetime(q *request, arg []byte) (ms int64, err string) {
	n, ok := object.ParseInteger(arg)
	if !ok {
		return 0, errInteger
	}
	if ms, ok = u.toMS(q, n, math.MaxInt64); !ok || n <= 0 {
		return 0, errExpireTime(q.cmd)
	}
	return ms, ""
}
