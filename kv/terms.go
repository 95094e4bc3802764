package kv

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// Terms are the options that Arion's own clients and servers send with an operation.
type Terms struct {
	ID WriteID
	// Combined is only set by servers.
	Combined CombinedRequests
	// MaxAge, if not 0, allows a stale read. Any replica may serve the read, provided that it has applied all
	// writes that were acknowledged more than MaxAge ago.
	MaxAge time.Duration
	TTLs   TTLs
}

// NoTerms reports whether t is empty, so that it need not be sent.
func (t *Terms) NoTerms() bool {
	return t.ID.IsZero() && t.MaxAge == 0 && len(t.TTLs)+len(t.Combined) == 0
}

// AppendTerms appends the encoding of t:
//
//	has an id u8 │ id │ combined requests, with their length │ maximum age in ms, varint │ TTLs, varints up to the end
func AppendTerms(dst []byte, t *Terms) []byte {
	if dst = appendBool(dst, !t.ID.IsZero()); !t.ID.IsZero() {
		dst = t.ID.AppendTo(dst)
	}
	return append(appendCount(appendText(dst, t.Combined), int(t.MaxAge.Milliseconds())), t.TTLs...)
}

// DecodeTerms decodes the output of AppendTerms. An empty b decodes to empty Terms. The result shares memory
// with b. Errors wrap ErrWire.
func DecodeTerms(b []byte) (t Terms, _ error) {
	if len(b) == 0 {
		return t, nil
	}
	f, ok := fieldsOf(b), true
	if f.flag() {
		var rest []byte
		t.ID, rest, ok = CutWriteID(f.Unread())
		f = fieldsOf(rest)
	}
	combined := CombinedRequests(f.Field())
	if len(combined) > 0 {
		t.Combined, ok = combined, ok && combined.Valid()
	}
	t.MaxAge = time.Duration(f.limit()) * time.Millisecond
	for t.TTLs = f.Unread(); f.Len() > 0 && f.OK(); {
		ok = f.Uint() <= math.MaxUint32 && ok
	}
	if !ok || !f.OK() {
		return Terms{}, fmt.Errorf("%w: terms of %d bytes", ErrWire, len(b))
	}
	return t, nil
}

// ExpireAfter returns the expiry time for a record that must live for at least ttlSec seconds after nowMS, a
// Unix time in milliseconds. Expiry times are whole seconds, so the record may live up to one second longer.
func ExpireAfter(nowMS, ttlSec uint64) uint32 {
	return uint32(min(max(nowMS/1000, key.EpochUnix)-key.EpochUnix+ttlSec+1, math.MaxUint32))
}

// TTLs is an encoded list of the TTLs from which the sender computed a write's expiry times. It lets the server
// recompute the expiry times with the cluster's clock. The list has one TTL for each non-zero expiry time in the
// write, in the same order. If there are more expiry times than TTLs, the last TTL applies to all remaining
// expiry times.
type TTLs []byte

// Add appends a TTL in seconds. A TTL of 0 means that the expiry is an absolute time, which the server leaves
// unchanged.
func (t TTLs) Add(seconds uint32) TTLs { return binary.AppendUvarint(t, uint64(seconds)) }

// TTLsOf collects the TTL fields of a write. It returns nil if none is set.
func TTLsOf(w Write) (t TTLs) {
	some := false
	eachExpiry(w, func(_, ttl *uint32) { t, some = t.Add(*ttl), some || *ttl > 0 })
	if !some {
		return nil
	}
	return t
}

// Begin stores the TTLs in w, and recomputes the write's expiry times relative to nowMS, a Unix time in
// milliseconds.
func (t TTLs) Begin(w Write, nowMS uint64) {
	if len(t) == 0 {
		return
	}
	var seconds uint64
	eachExpiry(w, func(expire, ttl *uint32) {
		if next, n := binary.Uvarint(t); n > 0 {
			seconds, t = next, t[n:]
		}
		if seconds > 0 {
			*expire, *ttl = ExpireAfter(nowMS, seconds), uint32(seconds)
		}
	})
}

// eachExpiry calls visit for each non-zero expiry in w, together with its TTL field.
func eachExpiry(w Write, visit func(expire, ttl *uint32)) {
	one := func(expire, ttl *uint32) {
		if *expire != 0 {
			visit(expire, ttl)
		}
	}
	all := func(list []Mutation) {
		for i := range list {
			one(&list[i].Expire, &list[i].TTL)
		}
	}
	switch w := w.(type) {
	case *Put:
		one(&w.Expire, &w.TTL)
	case *Add:
		one(&w.Expire, &w.TTL)
	case *Mutate:
		all(w.Mutations)
	case *Txn:
		all(w.Then)
		all(w.Else)
	case *KeyStep:
		for i := range w.Parts {
			all(w.Parts[i].Do)
		}
	}
}
