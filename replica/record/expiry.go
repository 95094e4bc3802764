package record

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/kv/object"
)

// Expiry returns the record's expiry with millisecond precision. This is h.Exact if that field is set. Otherwise
// the result is derived from h.Expire, and is reported as the expiry of the record itself (OwnMS), not of the
// hash key.
func (h *Header) Expiry() object.Expiry {
	if h.Exact != (object.Expiry{}) {
		return h.Exact
	}
	return object.Expiry{OwnMS: LastMS(h.Expire)}
}

// SetExpiry sets the header's expiry to e. Expire is rounded up to the first second in which the record is
// fully expired, so that readers with second precision never see it expire early. Exact is set only if Expire
// alone cannot represent e.
func (h *Header) SetExpiry(e object.Expiry) {
	h.Expire, h.Exact = 0, object.Expiry{}
	if last := e.LastMS(); last != 0 {
		h.Expire = min(SecondsAt(last), math.MaxUint32-1) + 1
	}
	if h.Expiry() != e {
		h.Exact = e
	}
}

// LastMS converts a Header.Expire to the last Unix millisecond at which the record is live. It returns 0 if
// the record never expires.
func LastMS(expire uint32) uint64 {
	if expire == 0 {
		return 0
	}
	return (EpochUnix+uint64(expire))*1000 - 1
}

// StartMS returns the first Unix millisecond of sec, a second since EpochUnix. The records that are expired
// at that millisecond are exactly those for which Header.ExpiredAt(sec) is true. Second 0 also represents all
// earlier times, and gives 0.
func StartMS(sec uint32) uint64 {
	if sec == 0 {
		return 0
	}
	return LastMS(sec) + 1
}

// LastMSOf returns the last Unix millisecond at which a stored record is live. It returns 0 if the record
// does not expire, or if stored is not a record. If stored is truncated within its header, the result may be
// up to a second late.
func LastMSOf(stored []byte) uint64 {
	if len(stored) < HeaderLen || stored[0]&^(foreign|exact) != Format {
		return 0
	}
	expire := binary.BigEndian.Uint32(stored[expireOffset:])
	if expire == 0 || stored[0]&exact == 0 {
		return LastMS(expire)
	}
	if h, _, err := Decode(stored); err == nil {
		return h.Expiry().LastMS()
	}
	return LastMS(expire)
}
