package apply

import (
	"encoding/binary"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A lazy transaction step changes the expiry of a large hash key with a single effect, which becomes a
// deferred rule when it is applied. This effect precedes all other effects on the key, so it affects only the
// fields that are already stored.
//
// The hash key's old expiry time may pass after a transaction takes its lock and before the lock is rolled
// forward. A lock that extends the expiry therefore reserves the fields, which keeps them from being dropped. If
// they have expired by the time of the roll forward, it makes them visible again.

// keysExpireKey is the key of the row that stores State.KeysExpireMS.
var keysExpireKey = internalKey("keys expire")

// NoteKeyExpiry raises KeysExpireMS to at least ms, and writes the new value to b. It adds an hour of slack,
// so that a steady stream of new expiries rarely rewrites the row.
func (s *State) NoteKeyExpiry(b *engine.Batch, ms uint64) {
	const hourMS = 60 * 60 * 1000
	if ms > s.KeysExpireMS {
		s.KeysExpireMS = ms + hourMS
		b.PutHeader(keysExpireKey, record.Header{}, binary.BigEndian.AppendUint64(nil, s.KeysExpireMS))
	}
}

func decodeTime(b []byte) (uint64, error) {
	if len(b) != 8 {
		return 0, errors.New("a timestamp must be 8 bytes long")
	}
	return binary.BigEndian.Uint64(b), nil
}

// fieldsOf returns the span of a hash key's fields: all its records except the string value, which has an
// empty sort key.
func fieldsOf(hashKey []byte) kv.Span { return kv.ObjectSpan(hashKey, []byte{0}) }

// reserveFields prevents the fields of a locked hash key from being dropped from storage, if the transaction
// that holds the lock will extend their expiry.
//
// From release.StampedRules onwards, it does so for every change of expiry, not only for an extension.
// Committing such a change gives the fields a new write time, so a wipe (a bulk delete) of old records must not
// remove the fields before the commit.
func (o *op) reserveFields(hashKey []byte, effects []txn.Effect) {
	if len(effects) > 0 && effects[0].Kind == kv.KindExpire && (effects[0].ExtendsMS() != 0 || o.has(release.StampedRules)) {
		o.state.Deferred = o.state.Deferred.Reserve(fieldsOf(hashKey), effects[0].ExtendsMS())
	}
}

// releaseFields undoes reserveFields.
func (o *op) releaseFields(hashKey []byte) {
	if o.state.Deferred != nil {
		o.state.Deferred = o.state.Deferred.Release(fieldsOf(hashKey))
	}
}

// ExpiryRule returns the deferred rule that applies an effect of kind kv.KindExpire at nowMS. The rule's
// version is not set. If the fields have expired since the lock was taken, the rule is backdated to the last
// moment at which they were live.
func ExpiryRule(e *txn.Effect, hashKey []byte, nowMS uint64) deferred.Rule {
	sinceMS := nowMS
	if next := (object.Expiry{KeyMS: e.Exact.KeyMS}); !next.Over(nowMS) {
		sinceMS = deferred.Earlier(nowMS, e.ExtendsMS())
	}
	return deferred.Rule{Span: fieldsOf(hashKey), KeyMS: e.Exact.KeyMS, SinceMS: sinceMS, HoldMS: sinceMS}
}

// carryOutExpiry applies a transaction effect of kind kv.KindExpire, which changes the expiry of a hash key.
//
// If the key's fields have expired since the lock was taken, the method first revives them with a backdated
// deferred rule. It then adds a second rule with the current time, because other clusters use that time to order
// the changes.
func (o *op) carryOutExpiry(e *txn.Effect, hashKey []byte) error {
	r := ExpiryRule(e, hashKey, o.stampMS)
	o.inherited = inheritedExpiry{}
	if r.SinceMS < o.stampMS {
		o.run.vacant.reset()
		if err := o.addRule(r); err != nil {
			return err
		}
	}
	return o.expireAll(r.Span, r.KeyMS)
}
