package record

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/kv/object"
)

// Expiry returns the expiry in milliseconds. Without an Exact one it is the record's own.
func (h *Header) Expiry() object.Expiry {
	if h.Exact != (object.Expiry{}) {
		return h.Exact
	}
	return object.Expiry{OwnMS: LastMS(h.Expire)}
}

// SetExpiry sets Expire to the first second in which the record is gone, so that readers who count in
// seconds never miss it early. Exact is set only if Expire does not tell all.
func (h *Header) SetExpiry(e object.Expiry) {
	h.Expire, h.Exact = 0, object.Expiry{}
	if last := e.LastMS(); last != 0 {
		h.Expire = min(SecondsAt(last), math.MaxUint32-1) + 1
	}
	if h.Expiry() != e {
		h.Exact = e
	}
}

// LastMS returns the last Unix millisecond before a Header.Expire, or 0 for never.
func LastMS(expire uint32) uint64 {
	if expire == 0 {
		return 0
	}
	return (EpochUnix+uint64(expire))*1000 - 1
}

// StartMS returns the first Unix millisecond of a second since EpochUnix. The records that have expired
// at that millisecond are those for which Header.ExpiredAt is true in that second.
// Second 0 stands for all earlier times too, and gives 0.
func StartMS(sec uint32) uint64 {
	if sec == 0 {
		return 0
	}
	return LastMS(sec) + 1
}

// LastMSOf returns the last Unix millisecond in the life of a stored record, or 0 if it does not expire
// or is no record. If stored is cut short in its header, the result may be up to a second late.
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
