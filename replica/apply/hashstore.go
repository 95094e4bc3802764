package apply

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/eval"
)

// A hashStore gives access to the records of one hash key, and applies changes immediately instead of
// buffering them. It implements eval.Store and object.Store.
type hashStore struct {
	o       *op
	hashKey []byte
	nowMS   uint64 // the time against which object operations check expiry
	lazy    bool
	listed  *listedRanges // set for a Txn that is not lazy

	// unchanging is set if changes go to a buffer instead of this store. In that case, the results of
	// hasCostlyFields are cached in the costly map.
	unchanging bool
	costly     map[int]bool
}

// open makes hashKey the current hash key and returns its store.
func (o *op) open(hashKey []byte, slot uint16) *hashStore {
	o.slot, o.hash = slot, hashStore{o: o, hashKey: hashKey, nowMS: o.stampMS}
	return &o.hash
}

// focus makes hashKey the current hash key and returns its store, like op.open. It also lets the read-ahead
// cache prefetch the rows of that hash key. Use focus for writes that may read many records.
func (o *op) focus(hashKey []byte) *hashStore {
	o.ahead.focus(hashKey)
	return o.open(hashKey, key.SlotOf(key.Hash(hashKey, nil)))
}

// evaluator returns the evaluator for w on this hash key.
func (s *hashStore) evaluator(w kv.Write) *eval.Evaluator {
	e := &s.o.evaluator
	e.Store, e.Rules = s, eval.RulesOf(w, s.o.level)
	return e
}

func (o *op) moment() eval.Moment {
	return eval.Moment{NowMS: o.stampMS, KeysExpireMS: o.state.KeysExpireMS, DefaultTTL: o.defaultTTL, RoundsUp: o.roundsUp}
}

func (s *hashStore) Moment() eval.Moment { return s.o.moment() }

func objectRecord(rec *found) object.Record {
	return object.Record{Value: rec.value, Expiry: rec.Expiry(), Version: rec.Index, WriteTimeMS: rec.WriteTimeMS}
}

func (s *hashStore) Get(name []byte) (object.Record, bool, error) {
	s.o.probe = s.o.appendKey(s.o.probe[:0], s.hashKey, name)
	rec, ok, err := s.o.lookup(s.o.probe)
	return objectRecord(&rec), ok, err
}

func (*hashStore) Fetch(object.List) error { return nil }

func (s *hashStore) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	return s.walk(s.o.exactly(s.nowMS), from, values, visit)
}

func (s *hashStore) walk(at sight, from []byte, values bool, visit func([]byte, object.Record) bool) error {
	span := kv.ObjectSpan(s.hashKey, from)
	nameAt := len(span.Lower) - len(from)
	return s.o.walkAt(at, span, func(k []byte, rec object.Record) bool {
		if !values {
			rec.Value = nil
		}
		return visit(k[nameAt:], rec)
	})
}

func (s *hashStore) Change(e txn.Effect) error {
	switch {
	case e.Kind == kv.KindRemoveRange && s.listed != nil:
		s.listed.removeNext(s.o, e.Span(s.hashKey))
	case e.Kind == kv.KindRemoveRange:
		return s.o.removeLazily(e.Span(s.hashKey))
	case e.Kind == kv.KindRemove || e.Exact.Over(s.o.stampMS):
		s.Delete(e.SortKey)
	default:
		s.put(&e)
	}
	return nil
}

func (s *hashStore) Put(name, value []byte, expiry object.Expiry) {
	s.put(&txn.Effect{SortKey: name, Value: value, Exact: expiry})
}

func (s *hashStore) put(e *txn.Effect) {
	k := s.o.keyOf(s.hashKey, e.SortKey)
	if s.listed != nil {
		s.listed.written = append(s.listed.written, k)
	}
	s.o.change(&change{key: k, value: e.Value, header: eval.HeaderAfter(e, s.o.header(0))})
}

func (s *hashStore) Delete(name []byte) { s.o.erase(s.o.keyOf(s.hashKey, name)) }

func (s *hashStore) Fieldless() bool { return s.o.fieldless() }

func (s *hashStore) EagerLimit(expiry bool) int {
	limit := s.recordLimit(expiry)
	if s.lazy && s.hasCostlyFields(limit) {
		return 1
	}
	return limit
}

// recordLimit is like EagerLimit, but ignores the cost of index entries.
func (s *hashStore) recordLimit(expiry bool) int {
	if !s.lazy {
		return 0
	}
	s.o.probe = s.o.appendKey(s.o.probe[:0], s.hashKey, nil)
	return s.o.eagerLimit(s.o.probe, expiry)
}

func (s *hashStore) DeleteFields() error { return s.o.removeAll(fieldsOf(s.hashKey)) }

func (s *hashStore) ExpireFields(keyMS uint64) error {
	return s.o.expireAll(fieldsOf(s.hashKey), keyMS)
}

// inheritedExpiry caches the most recently looked-up expiry of a hash key. Writing a field that inherits the
// expiry does not change it, so a write of many fields needs only one lookup.
type inheritedExpiry struct {
	hashKey []byte
	atMS    uint64 // time of the lookup; a Duplicate write can advance the clock
	keyMS   uint64
	// batch length after the last inheriting field; any other change may have removed the fields that carry the
	// expiry
	rows int
}

// KeyExpiry returns the expiry of the hash key. It caches the result on the assumption that the caller writes
// exactly one field next.
func (s *hashStore) KeyExpiry() (_ uint64, err error) {
	o, known := s.o, &s.o.inherited
	if len(s.hashKey) == 0 {
		return 0, nil
	}
	if known.rows != o.batch.Len() || known.atMS != o.stampMS || !bytes.Equal(known.hashKey, s.hashKey) {
		s.nowMS, known.atMS, known.hashKey = o.stampMS, o.stampMS, s.hashKey
		known.keyMS, _, err = eval.KeyExpiry(s, o.stampMS)
	}
	known.rows = o.batch.Len() + 1
	return known.keyMS, err
}
