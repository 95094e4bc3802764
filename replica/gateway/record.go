package gateway

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// MaxTTL is the longest TTL in seconds, 50 years. Expiry times end in 2152.
const MaxTTL = 50 * 365 * 24 * 60 * 60

// CheckHashKey refuses a hash key that is too long.
func CheckHashKey(hashKey []byte) error {
	if len(hashKey) > key.MaxHashKeyLen {
		return Invalid.Because("the hash key has %d bytes, and the limit is %d", len(hashKey), key.MaxHashKeyLen)
	}
	return nil
}

// SecondsLeft returns the whole seconds for which a record lives on, or nil if it does not expire. nowSec is the
// second in which it was read, of which a part has passed.
func SecondsLeft(r *kv.Record, nowSec uint32) *uint32 {
	if r.Expire == 0 {
		return nil
	}
	return new(max(r.Expire, nowSec+1) - nowSec - 1)
}
