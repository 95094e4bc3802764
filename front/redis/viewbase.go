package redis

import (
	"cmp"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// viewBase provides the stored records that a view reads from: either a local copy or a remoteKey.
type viewBase struct {
	object.Source
}

func (viewBase) Fieldless() bool { return false }

// EagerLimit returns the number of records above which a delete or an expiry change is applied lazily, or 0
// for never. An expiry change on a local copy is never lazy, because the copy already has all fields.
func (b viewBase) EagerLimit(expiry bool) int {
	const records = 1024
	switch _, remote := b.Source.(*remoteKey); {
	case remote:
		return 1
	case expiry:
		return 0
	}
	return records
}

// remoteKey reads fields on demand from a hash that is too large to copy. The key must be locked, so that all
// reads see the same state.
type remoteKey struct {
	s     *session
	key   []byte
	keyMS uint64
	known map[string]*object.Record // cache of records read so far; nil for a missing record
	err   error                     // the first error, which fails the job even if its script continues
}

func (k *remoteKey) call(ops []byte) (object.Results, error) {
	if k.err != nil {
		return nil, k.err
	}
	results, err := k.s.callKey(reads, gate.Further, k.key, ops)
	k.err = err
	return results, err
}

func (*remoteKey) Fetch(object.List) error { return nil }

func (k *remoteKey) Get(name []byte) (object.Record, bool, error) {
	r, known := k.known[string(name)]
	if !known {
		results, err := k.call(object.AppendOp(object.AppendOp(nil, object.GetFields, 0, 0, name), object.FieldExpiries, object.Absolute, 0, name))
		if err != nil {
			return object.Record{}, false, err
		}
		// two arrays with one element each
		_, value := results.Next(), results.Next()
		_, expiry := results.Next(), results.Next()
		if value.Kind == object.Text {
			r = new(fieldOf(value.Text, expiry, k.keyMS))
		}
		k.known[string(name)] = r
	}
	return *cmp.Or(r, &object.Record{}), r != nil, nil
}

// Walk visits the records in order, starting at from. It begins with small pages, because most walks stop at
// the first field.
func (k *remoteKey) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	if str := k.known[""]; len(from) == 0 && str != nil && !visit(nil, *str) {
		return nil
	}
	flags := object.NoValues
	if values {
		flags = 0
	}
	for count := int64(2); ; count = min(4*count, 8192) {
		page, err := k.call(object.AppendOp(nil, object.ScanFields, flags, count, from))
		if err != nil {
			return err
		}
		head := result{Result: page.Next()}
		head.items = page
		fields := head.fields(head.Int-1, flags)
		if len(fields) == 0 {
			return nil
		}
		expiries, err := k.call(expiriesOp(nil, fields))
		// too large, because the leader also reads the values; halve the page
		for errors.Is(err, errKeyTooLarge) && len(fields) > 1 {
			fields, count, k.err = fields[:len(fields)/2], int64(len(fields)/2), nil
			expiries, err = k.call(expiriesOp(nil, fields))
		}
		if err != nil {
			return err
		}
		expiries.Next() // skip the array header
		for _, f := range fields {
			if !visit(f[0], fieldOf(f[1], expiries.Next(), k.keyMS)) {
				return nil
			}
		}
		from = slices.Concat(fields[len(fields)-1][0], []byte{0})
	}
}

// expiriesOp appends to ops an operation that reads the expiry times of fields.
func expiriesOp(ops []byte, fields [][2][]byte) []byte {
	names := make([][]byte, len(fields))
	for i, f := range fields {
		names[i] = f[0]
	}
	return object.AppendOp(ops, object.FieldExpiries, object.Absolute, 0, names...)
}

func fieldOf(value []byte, expiry object.Result, keyMS uint64) object.Record {
	return object.Record{Value: value, Expiry: object.Expiry{OwnMS: uint64(max(expiry.Int, 0)), KeyMS: keyMS}}
}
