package txn

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// In a table of the records model, a lock covers a hash key, and a monitor lists hash keys. Both start with
// the usual header of a lock or monitor, but with a different format number. A string is a uvarint length
// followed by that many bytes.
//
//	lock:    head │ home u16 BE │ hold u8 │ writes u8 │ hash key, string │ effects
//	effect:  kind u8 │ sort key, string │ value, string │ expire │ own expiry │ key's expiry, uvarints
//	monitor: head │ verdict, string │ hash keys, strings
const keyFormat = 2

// LockName returns the name of the lock on a hash key, which is used in place of a stored key. It consists of
// the hash key's slot and a fixed-length digest.
func LockName(hashKey []byte) []byte {
	digest := sha256.Sum256(hashKey)
	name := binary.BigEndian.AppendUint16(make([]byte, 0, kv.MonitorNameLen), key.SlotOf(key.Hash(hashKey, nil)))
	return append(name, digest[:kv.DigestLen]...)
}

// MarkKey returns the key that represents a whole hash key in a transaction mark, which is a change feed item
// that records one step of a transaction. The result is the stored key for the given hash key and an empty sort
// key.
func MarkKey(hashKey []byte) []byte { return key.AppendStored(nil, hashKey, nil) }

// MarkKeyOf returns the MarkKey for the hash key of a stored key. The result shares memory with the argument. If
// the hash key is empty, MarkKeyOf returns the stored key unchanged.
func MarkKeyOf(stored []byte) []byte {
	if _, hashKey, sortKey, err := key.DecodeStored(stored); err == nil && len(hashKey) > 0 {
		return stored[:len(stored)-len(sortKey)]
	}
	return stored
}

// KeyLock holds the fields of a Lock that are specific to a lock on a hash key. The encoded effects are in
// Lock.Row.
type KeyLock struct {
	HashKey []byte
	// Home and HoldSec are copied from the kv.KeyStep.
	Home    uint16
	HoldSec uint8
	// Writes is false if the transaction only reads the hash key. Readers can then ignore the lock.
	Writes bool
}

func (k *KeyLock) appendTo(dst []byte) []byte {
	dst = append(binary.BigEndian.AppendUint16(dst, k.Home), k.HoldSec, 0)
	if k.Writes {
		dst[len(dst)-1] = 1
	}
	return appendString(dst, k.HashKey)
}

func cutKeyLock(b []byte) (k *KeyLock, rest []byte, ok bool) {
	const fixed = 4
	if len(b) < fixed || b[3] > 1 {
		return nil, nil, false
	}
	k = &KeyLock{Home: binary.BigEndian.Uint16(b), HoldSec: b[2], Writes: b[3] == 1}
	k.HashKey, rest, ok = cutString(b[fixed:])
	return k, rest, ok && len(k.HashKey) <= key.MaxHashKeyLen
}

// KeyMonitor holds the fields of a Monitor that are specific to tables of the records model.
type KeyMonitor struct {
	// Verdict is the encoded outcome of the commit. It is kept for a coordinator that did not receive the
	// reply.
	Verdict []byte
	// HashKeys lists the hash keys that may still need to be rolled forward.
	HashKeys [][]byte
}

func (k *KeyMonitor) appendTo(dst []byte) []byte {
	dst = appendString(dst, k.Verdict)
	for _, hashKey := range k.HashKeys {
		dst = appendString(dst, hashKey)
	}
	return dst
}

func decodeKeyMonitor(b []byte) (k *KeyMonitor, ok bool) {
	k = new(KeyMonitor)
	for k.Verdict, b, ok = cutString(b); ok && len(b) > 0; {
		var hashKey []byte
		hashKey, b, ok = cutString(b)
		k.HashKeys = append(k.HashKeys, hashKey)
	}
	return k, ok
}

// Effect is a provisional change within a hash key. It does not depend on the current time or on other
// records, so the result is the same no matter when the lock is rolled forward.
type Effect struct {
	// Kind is kv.KindPut, kv.KindRemove, kv.KindRemoveRange (Value is then the end of the range), or
	// kv.KindExpire (see ExpiryEffect).
	Kind           kv.Kind
	SortKey, Value []byte
	// Expire is the record's resulting expiry, where 0 means never. It is ignored if Exact is set.
	Expire uint32
	Exact  object.Expiry
}

// ExpiryEffect returns an effect that changes a hash key's expiry from formerMS to keyMS in all its stored
// fields. Times are Unix milliseconds, and 0 means never. The effect stores the new expiry in Exact.KeyMS. If it
// postpones or removes the expiry, it also stores the former expiry in Exact.OwnMS; see ExtendsMS.
func ExpiryEffect(formerMS, keyMS uint64) *Effect {
	e := &Effect{Kind: kv.KindExpire, Exact: object.Expiry{KeyMS: keyMS}}
	if keyMS == 0 || formerMS < keyMS {
		e.Exact.OwnMS = formerMS
	}
	return e
}

// ExtendsMS returns the hash key's former expiry time if e comes from ExpiryEffect and postpones or removes that
// expiry. Otherwise it returns 0.
func (e *Effect) ExtendsMS() uint64 {
	if e.Kind != kv.KindExpire {
		return 0
	}
	return e.Exact.OwnMS
}

// Span returns the range of stored keys that an effect of kind kv.KindRemoveRange deletes.
func (e *Effect) Span(hashKey []byte) kv.Span {
	s := kv.ObjectSpan(hashKey, e.SortKey)
	if len(e.Value) > 0 {
		s.Upper = key.AppendStored(nil, hashKey, e.Value)
	}
	return s
}

// AppendEffects appends the stored encoding of effects.
func AppendEffects(dst []byte, effects []Effect) []byte {
	const usualRest = 12 // overhead of an effect with one expiry
	size := 0
	for i := range effects {
		size += len(effects[i].SortKey) + len(effects[i].Value) + usualRest
	}
	dst = slices.Grow(dst, size)
	for i := range effects {
		e := &effects[i]
		dst = appendString(appendString(append(dst, byte(e.Kind)), e.SortKey), e.Value)
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, uint64(e.Expire)), e.Exact.OwnMS), e.Exact.KeyMS)
	}
	return dst
}

// DecodeEffects decodes the output of AppendEffects. The result shares memory with b.
func DecodeEffects(b []byte) (effects []Effect, _ error) {
	for len(b) > 0 {
		e, ok := Effect{Kind: kv.Kind(b[0])}, false
		if e.SortKey, b, ok = cutString(b[1:]); ok {
			e.Value, b, ok = cutString(b)
		}
		var times [3]uint64
		for i := 0; ok && i < len(times); i++ {
			var width int
			times[i], width = binary.Uvarint(b)
			b, ok = b[max(width, 0):], width > 0
		}
		if !ok || e.Kind != kv.KindPut && e.Kind != kv.KindRemove && e.Kind != kv.KindRemoveRange && e.Kind != kv.KindExpire {
			return nil, ErrMalformed
		}
		e.Expire, e.Exact = uint32(times[0]), object.Expiry{OwnMS: times[1], KeyMS: times[2]}
		if len(effects) == cap(effects) { // double it; append would copy a long list about five times
			effects = slices.Grow(effects, len(effects)+1)
		}
		effects = append(effects, e)
	}
	return effects, nil
}

func appendString(dst, s []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func cutString(b []byte) (s, rest []byte, ok bool) {
	n, width := binary.Uvarint(b)
	if width <= 0 || n > uint64(len(b)-width) {
		return nil, nil, false
	}
	end := width + int(n)
	return b[width:end:end], b[end:], true
}
