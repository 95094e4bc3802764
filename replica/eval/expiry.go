package eval

import (
	"math"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/record"
)

// Visible reports whether clients see a stored record in a second since key.EpochUnix: it has not expired, is no
// tombstone, and no wipe or truncation hides it. The other arguments are from its header, as the deferred rules leave it.
// Without a value, truncations of sets are not considered.
func Visible(nowSec uint32, drops *kv.Drops, stored, value []byte, expire uint32, version, writtenMS uint64) bool {
	return (expire == 0 || expire > nowSec) && (drops == nil || !row.Dropped(drops, stored, value, version, writtenMS))
}

// VisibleAtMS is Visible for the clients that count in Unix milliseconds, to whom a record expires within its last
// second.
func VisibleAtMS(nowMS uint64, drops *kv.Drops, stored []byte, h *record.Header) bool {
	return Visible(record.SecondsAt(nowMS), drops, stored, nil, h.Expire, h.Index, h.WriteTimeMS) && !h.Exact.Over(nowMS)
}

// Moment is all that the expiry of a write depends on beside the records.
type Moment struct {
	NowMS uint64
	// KeysExpireMS is a time from which on no hash key has an expiry to inherit.
	KeysExpireMS uint64
	// DefaultTTL is the life in seconds of a record that is written without an expiry; 0 = unlimited.
	DefaultTTL uint32
	// RoundsUp keeps the default TTL from ending early. Pegasus's clients expect it to count from the last whole second.
	RoundsUp bool
}

// MayInherit reports whether a field that is written with an expiry has to look for the expiry of its hash key.
func (m Moment) MayInherit(expire uint32) bool {
	return m.NowMS < m.KeysExpireMS && (expire == 0 || expire > record.SecondsAt(m.NowMS))
}

// OrDefault returns expire, or for 0 the end of the default TTL. Both are seconds since key.EpochUnix.
func (m Moment) OrDefault(expire uint32) uint32 {
	if expire > 0 || m.DefaultTTL == 0 {
		return expire
	}
	if m.RoundsUp {
		return kv.ExpireAfter(m.NowMS, uint64(m.DefaultTTL))
	}
	return uint32(min(uint64(record.SecondsAt(m.NowMS))+uint64(m.DefaultTTL), math.MaxUint32))
}

// Put stores a record as a kv.Put does.
func (e *Evaluator) Put(sortKey, value []byte, expire uint32) error {
	_, err := e.put(sortKey, value, expire, false, object.Expiry{})
	return err
}

// put stores a record with the expiry former if keeps is set, and otherwise with expire. A field then inherits the
// expiry of its hash key, and a record without any gets the default TTL.
func (e *Evaluator) put(sortKey, value []byte, expire uint32, keeps bool, former object.Expiry) (txn.Effect, error) {
	now, effect := e.Store.Moment(), txn.Effect{Kind: kv.KindPut, SortKey: sortKey, Value: value}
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

func headerWith(e object.Expiry) (h record.Header) {
	h.SetExpiry(e)
	return h
}

// HeaderAfter returns h with the expiry that a put among the effects gives its record.
func HeaderAfter(e *txn.Effect, h record.Header) record.Header {
	h.Expire, h.Exact = e.Expire, object.Expiry{}
	if e.Exact != (object.Expiry{}) {
		h.SetExpiry(e.Exact)
	}
	return h
}

// recordOf returns the record of a put, which has no version yet.
func recordOf(e *txn.Effect, nowMS uint64) object.Record {
	h := HeaderAfter(e, record.Header{})
	return object.Record{Value: e.Value, Expiry: h.Expiry(), WriteTimeMS: nowMS}
}
