package record

import (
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
