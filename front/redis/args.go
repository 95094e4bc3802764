package redis

import (
	"math"

	"github.com/arionkv/arion/kv/object"
)

// maxWord is longer than the name of any command or option.
const maxWord = 24

// lower returns a word in lower case, in buf, or nothing if it is too long to mean anything.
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

// is reports whether an argument is a word, which is given in lower case.
func is(arg []byte, word string) bool {
	var buf [maxWord]byte
	return string(lower(&buf, arg)) == word
}

// option looks an argument up in a table of words in lower case.
func option[T any](table map[string]T, arg []byte) (T, bool) {
	var buf [maxWord]byte
	v, ok := table[string(lower(&buf, arg))]
	return v, ok
}

// timeUnit says how a command gives or wants a time.
type timeUnit struct {
	ms    int64 // in one unit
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

// toMS converts a time, and reports whether the moment that it names is at most limitMS.
func (u timeUnit) toMS(q *request, n, limitMS int64) (ms int64, ok bool) {
	if n > limitMS/u.ms || n < math.MinInt64/u.ms {
		return 0, false
	}
	ms = n * u.ms
	const surelyFits = 1 << 40 // saves a look at the clock
	return ms, u.flags&object.Absolute != 0 || ms < surelyFits || ms <= limitMS-q.nowMS()
}

// lifetime reads the time of SET and its relatives, which must be positive.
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
