package expr

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// ExpiresPath is the path of a record's expiry. Its value is the first second in which the record is gone, as the
// canonical text of a time. It is missing for a permanent record.
const ExpiresPath = "$expires"

// expiryEpoch is the instant of the Row.Expire 0.
const expiryEpoch = unixEpoch + key.EpochUnix

// ExpireOf converts an expiry time that a server has reported to a Row.Expire. The zero time means never.
func ExpireOf(expires time.Time) uint32 {
	if expires.IsZero() {
		return 0
	}
	return clampedExpire(expires.Unix() - key.EpochUnix)
}

func clampedExpire(seconds int64) uint32 { return uint32(min(max(seconds, 1), math.MaxUint32)) }

// readExpiry returns the value of $expires, with a time function applied if there is one.
func (f function) readExpiry(r *Row, buf []byte) value {
	if r.Expire == 0 {
		return value{}
	}
	t := instant{seconds: expiryEpoch + int64(r.Expire)}
	return textOf(t.roundedDown(max(f, functionTime)).appendText(buf))
}

// setExpiry applies "set $expires" with a result that is neither missing nor null.
func (r *Result) setExpiry(v value, now instant, former bool) Fault {
	if word := infinityOf(v); word != nil && !former {
		r.SetsExpiry, r.Expire, r.Absent = true, 0, word[0] == '-'
		return NoFault
	}
	t := functionTime.instantOf(v)
	ok := t.valid() && (!former || isFormerTime(v.data))
	seconds := t.seconds - expiryEpoch + int64(min(t.nanos, 1))
	switch {
	case !ok:
		return NotTime
	case seconds > math.MaxUint32:
		return OutOfRange
	}
	r.SetsExpiry = true
	r.Expire = clampedExpire(seconds)
	r.Absent = t.compare(now) <= 0
	return NoFault
}

func (p *path) isExpiry() bool { return p.root == rootExpires }

// isTime reports whether all values of the path are canonical times.
func (p *path) isTime() bool { return p.function.isTime() || p.isExpiry() }

func (n *node) readsExpiry() bool { return n.hasTerm((*term).isExpiry) }

func (t *term) isExpiry() bool { return t.path.isExpiry() }

// ReadsExpiry reports whether the filter uses $expires, and so needs Row.Expire.
func (f *Filter) ReadsExpiry() bool { return f != nil && f.top.hasTest((*node).readsExpiry) }

// DecodeFeedFilter is like DecodeFilter, for a filter on changes.
func DecodeFeedFilter(encoded []byte) (*Filter, error) {
	f, err := DecodeFilter(encoded)
	switch {
	case f.ReadsExpiry():
		return nil, errors.New("a filter on changes cannot use $expires, because the feed lacks a record's former expiry")
	case f.ReadsClock():
		return nil, errors.New("a filter on changes cannot use now(), because a feed has no end; write the time instead")
	}
	return f, err
}

// ReadsExpiry reports whether one of the paths uses $expires, and so needs Row.Expire.
func ReadsExpiry(p *Paths) bool {
	return p != nil && slices.ContainsFunc(p.list, func(t term) bool { return t.has((*term).isExpiry) })
}
