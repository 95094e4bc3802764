package gateway

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// MaxTTL is the maximum TTL in seconds, which is 50 years. Expiry times cannot go beyond the year 2152.
const MaxTTL = 50 * 365 * 24 * 60 * 60

// CheckHashKey returns an error if hashKey is too long.
func CheckHashKey(hashKey []byte) error {
	if len(hashKey) > key.MaxHashKeyLen {
		return Invalid.Because("the hash key has %d bytes, and the limit is %d", len(hashKey), key.MaxHashKeyLen)
	}
	return nil
}

// SecondsLeft returns a record's remaining lifetime in whole seconds, or nil if it does not expire. nowSec is
// the second during which the record was read; that second has partly elapsed, so it is not counted.
func SecondsLeft(r *kv.Record, nowSec uint32) *uint32 {
	if r.Expire == 0 {
		return nil
	}
	return new(max(r.Expire, nowSec+1) - nowSec - 1)
}
