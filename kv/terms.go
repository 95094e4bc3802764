package kv

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// Terms are what Arion's own clients and servers send along with an operation, from release.WriteIDs on.
type Terms struct {
	ID WriteID
	// Riders come from servers only.
	Riders Riders
	// MaxAge, unless 0, lets any replica answer a read that has all writes acknowledged before that long ago.
	MaxAge time.Duration
	TTLs   TTLs
}

// NoTerms reports whether there is nothing to send.
func (t *Terms) NoTerms() bool {
	return t.ID.IsZero() && t.MaxAge == 0 && len(t.TTLs)+len(t.Riders) == 0
}

// AppendTerms appends the terms:
//
//	has an id u8 │ id │ riders, with their length │ greatest age in ms, varint │ TTLs, varints up to the end
func AppendTerms(dst []byte, t *Terms) []byte {
	if dst = appendBool(dst, !t.ID.IsZero()); !t.ID.IsZero() {
		dst = t.ID.AppendTo(dst)
	}
	return append(appendCount(appendText(dst, t.Riders), int(t.MaxAge.Milliseconds())), t.TTLs...)
}

// DecodeTerms reads what AppendTerms wrote, and takes no bytes for no terms. The result aliases b. Errors wrap ErrWire.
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
	riders := Riders(f.Field())
	if len(riders) > 0 {
		t.Riders, ok = riders, ok && riders.Valid()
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

// ExpireAfter returns the expiry of a record that is to live for at least so many seconds from a Unix millisecond on.
// Expiries are whole seconds, so it lives up to a second longer.
func ExpireAfter(nowMS, ttlSec uint64) uint32 {
	return uint32(min(max(nowMS/1000, key.EpochUnix)-key.EpochUnix+ttlSec+1, math.MaxUint32))
}

// TTLs are the times to live that the expiries of a write stand for, so that a server can count them by the cluster's
// clock. There is one for each expiry that is set, in their order, and the last one also holds for all that follow.
type TTLs []byte

// Add appends a TTL in seconds. With 0 the expiry is a time of day, and stays as it is.
func (t TTLs) Add(seconds uint32) TTLs { return binary.AppendUvarint(t, uint64(seconds)) }

// TTLsOf returns the TTLs that the fields of that name give a write, or nil if it has none.
func TTLsOf(w Write) (t TTLs) {
	some := false
	eachExpiry(w, func(_, ttl *uint32) { t, some = t.Add(*ttl), some || *ttl > 0 })
	if !some {
		return nil
	}
	return t
}

// Begin gives a write the TTLs, and the expiries that they have from a Unix millisecond on.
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

// eachExpiry visits the expiries that are set.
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
