package redis

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv/object"
)

// Changing the expiry of a hash rewrites its fields, and clients often send EXPIRE after every write. Within one
// transaction or script, only the last of those commands has a visible effect, so the front omits the others.

// expiryUse describes how a request uses the expiry of its key.
type expiryUse uint8

const (
	ignoresExpiry  expiryUse = iota
	readsExpiry              // the reply or the effect depends on the current expiry, or the request deletes the key
	replacesExpiry           // the request sets a future expiry, without conditions
)

// expiryUseOf classifies one operation of the request.
func (q *request) expiryUseOf(code object.Code, flags object.Flags, number int64) expiryUse {
	switch {
	case code != object.Expire && code != object.ExpiryOf:
		return ignoresExpiry
	case flags == object.Timed && number > 0, flags == object.Timed|object.Absolute && number > q.nowMS():
		return replacesExpiry
	}
	return readsExpiry
}

// typeOp stands in for an omitted EXPIRE, whose reply only depends on whether the key exists.
var typeOp = object.AppendOp(nil, object.TypeOf, 0, 0)

// addAll adds requests that will be applied atomically, at least per key. It omits each EXPIRE that a later EXPIRE
// replaces before any command could notice the first one.
func (b *batch) addAll(requests []*request) {
	var replaced keySet
	omit := make([]bool, len(requests))
	for i, q := range slices.Backward(requests) {
		switch {
		case len(q.steps) == 0:
		case q.expiry == readsExpiry:
			delete(replaced, string(q.steps[0].key))
		case q.expiry == replacesExpiry:
			omit[i] = replaced[string(q.steps[0].key)]
			replaced.add(q.steps[0].key)
		}
	}
	for i, q := range requests {
		if !omit[i] {
			b.add(q)
			continue
		}
		b.requests = append(b.requests, q)
		b.unitFor(q, q.steps[0].key).attach(q, &q.steps[0], typeOp)
		b.omittedExpiries++
	}
}

// outweighsLargeExpiry reports whether a pipeline's transaction saves so many EXPIRE commands that it is faster than
// separate writes even if it has to rewrite large hashes; see kv.Transaction.Pipeline.
func (b *batch) outweighsLargeExpiry() bool {
	return b.omittedExpiries >= longPipeline*len(b.units) && !b.s.keepsOldValues()
}

// lastExpiry is the latest operation that has replaced the expiry of a view.
type lastExpiry struct {
	op      []byte
	results object.Results
	atMS    int64
}

// replaceExpiry is like view.run, for the operation of a request that replaces the expiry. It omits the operation if
// the same operation has already set the current expiry.
func (v *view) replaceExpiry(op []byte) (object.Results, error) {
	if bytes.Equal(op, v.expiry.op) && v.integer(object.ExpiryOf, object.Absolute) == v.expiry.atMS {
		return v.expiry.results, nil
	}
	results, err := v.run(op)
	if atMS := v.integer(object.ExpiryOf, object.Absolute); atMS > 0 {
		v.expiry = lastExpiry{op, results, atMS}
	}
	return results, err
}
