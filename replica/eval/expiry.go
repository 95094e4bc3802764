package eval

import (
	"math"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/record"
)

// Visible reports whether a stored record is visible to clients at time nowSec, in seconds since key.EpochUnix.
// A record is visible if it has not expired, is not a tombstone, and is not hidden by a wipe or truncation.
//
// The last three arguments come from the record's header, after deferred rules have been applied. If the caller
// passes no value, truncations of sets are ignored.
func Visible(nowSec uint32, drops *kv.Drops, stored, value []byte, expire uint32, version, writtenMS uint64) bool {
	return (expire == 0 || expire > nowSec) && (drops == nil || !row.Dropped(drops, stored, value, version, writtenMS))
}

// VisibleAtMS is like Visible, for clients that use Unix milliseconds. For them, a record can expire part of
// the way through its last second.
func VisibleAtMS(nowMS uint64, drops *kv.Drops, stored []byte, h *record.Header) bool {
	return Visible(record.SecondsAt(nowMS), drops, stored, nil, h.Expire, h.Index, h.WriteTimeMS) && !h.Exact.Over(nowMS)
}

// A Moment holds everything, other than the stored records, that determines the expiry of a write.
type Moment struct {
	NowMS uint64
	// KeysExpireMS is an upper bound on the expiries of all hash keys. From that time on, a new field has no
	// expiry to inherit.
	KeysExpireMS uint64
	// DefaultTTL is the lifetime, in seconds, of a record that is written without an expiry. 0 means unlimited.
	DefaultTTL uint32
	// RoundsUp rounds the expiry up, so that the default TTL never ends early. It is off for Pegasus clients,
	// which expect the TTL to count from the last whole second.
	RoundsUp bool
}

// MayInherit reports whether a field written with the given expiry may inherit its hash key's expiry, which
// must then be looked up.
func (m Moment) MayInherit(expire uint32) bool {
	return m.NowMS < m.KeysExpireMS && (expire == 0 || expire > record.SecondsAt(m.NowMS))
}

// OrDefault returns the given expiry time if it is not zero. Otherwise it returns the expiry time that results
// from the table's default TTL. Both times are in seconds since key.EpochUnix.
func (m Moment) OrDefault(expire uint32) uint32 {
	if expire > 0 || m.DefaultTTL == 0 {
		return expire
	}
	if m.RoundsUp {
		return kv.ExpireAfter(m.NowMS, uint64(m.DefaultTTL))
	}
	return uint32(min(uint64(record.SecondsAt(m.NowMS))+uint64(m.DefaultTTL), math.MaxUint32))
}

// Put stores a record with the semantics of kv.Put.
func (e *Evaluator) Put(sortKey, value []byte, expire uint32) error {
	_, err := e.put(sortKey, value, lifetime{expire: expire}, false, object.Expiry{})
	return err
}

// A lifetime is the expiry that a write asks for. The zero value stands for the default TTL.
type lifetime struct {
	expire    uint32
	permanent bool
}

func lifetimeOf(m *kv.Mutation) lifetime { return lifetime{m.Expire, m.Permanent} }

// put stores a record. If the keeps flag is set, the record retains its previous expiry, which the caller passes
// as the last argument. Otherwise the record gets the given lifetime, and a field also inherits its hash key's expiry.
func (e *Evaluator) put(sortKey, value []byte, life lifetime, keeps bool, former object.Expiry) (txn.Effect, error) {
	now, effect := e.Store.Moment(), txn.Effect{Kind: kv.KindPut, SortKey: sortKey, Value: value}
	expire := life.expire
	if life.permanent {
		now.DefaultTTL = 0
	}
	kept := headerWith(former)
	if keeps {
		expire = kept.Expire
	}
	switch {
	case keeps && kept.Exact != object.Expiry{} && !former.Over(now.NowMS):
		effect.Exact = former
	case keeps && e.Rules.Has(KeepsPermanent):
		effect.Expire = expire
	case len(sortKey) > 0 && now.MayInherit(expire):
		keyMS, err := e.Store.KeyExpiry()
		if err != nil {
			return effect, err
		}
		if keyMS != 0 {
			effect.Exact = object.Expiry{OwnMS: record.LastMS(expire), KeyMS: keyMS}
		}
		fallthrough
	default:
		effect.Expire = now.OrDefault(expire)
	}
	return effect, e.Store.Change(effect)
}

// keepsExpiry reports whether an update that sets $expires to expire leaves an existing record's expiries alone.
func (e *Evaluator) keepsExpiry(former object.Expiry, expire uint32) bool {
	return e.Rules.Has(KeepsEqualExpiry) && expire == headerWith(former).Expire
}

func headerWith(e object.Expiry) (h record.Header) {
	h.SetExpiry(e)
	return h
}

// HeaderAfter returns a copy of h with the expiry that the put effect e gives its record.
func HeaderAfter(e *txn.Effect, h record.Header) record.Header {
	h.Expire, h.Exact = e.Expire, object.Expiry{}
	if e.Exact != (object.Expiry{}) {
		h.SetExpiry(e.Exact)
	}
	return h
}

// recordOf returns the record that a put effect writes. Its version is not assigned yet.
func recordOf(e *txn.Effect, nowMS uint64) object.Record {
	h := HeaderAfter(e, record.Header{})
	return object.Record{Value: e.Value, Expiry: h.Expiry(), WriteTimeMS: nowMS}
}
