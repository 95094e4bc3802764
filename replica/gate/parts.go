package gate

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

// fence confines a caller to the parts of a table on which it has been granted rights. A part is
// matched against the hash key in a table of records, the key in an ordered table, and the set in a
// table of bins.
//
// The admits methods check requests that name their keys, which are refused if any key is outside.
// The shows methods filter the results of scans and feeds. Kinds of write and query that the fence
// does not know are admitted only if they report one hash key, and are judged by it.
//
// In a table of bins the fence relies on the front to name the set (Request.Set) and to touch no
// record of another one.
type fence struct {
	acl.Parts
	model setting.Model
	user  string
}

func (g *Gate) fence(who *auth.Caller, parts acl.Parts, m setting.Model) fence {
	return fence{parts, m, g.guard.Name(who)}
}

// admits checks a write, or else the stored key of a get.
func (f fence) admits(r *Request, w kv.Write, stored []byte) bool {
	switch {
	case f.model == setting.ModelBins:
		return r.AnySet || f.Has(r.Set)
	case r.Op.Write():
		return f.admitsWrite(w)
	case r.Op.Point():
		return f.hasKey(stored)
	}
	return true // see admitsQuery and shows
}

// admitsWrite checks a write to a table of records or an ordered table. One step outside the fence
// refuses the whole update. A wipe concerns all hash keys and is never admitted.
func (f fence) admitsWrite(w kv.Write) bool {
	switch w := w.(type) {
	case *kv.Update:
		for i := range w.Steps {
			if !f.admitsStep(&w.Steps[i]) {
				return false
			}
		}
		return true
	case *kv.Batch:
		return !slices.ContainsFunc(w.Keys, func(stored []byte) bool { return !f.hasKey(stored) })
	case nil:
		return false
	default:
		return f.hasPlace(w.Place())
	}
}

func (f fence) hasPlace(p kv.Place) bool {
	return p.Scope == kv.OneHashKey && f.Has(p.HashKey)
}

// admitsStep checks one step of an update. It may modify s: a new session without an id gets one
// that identifies its owner; see SessionID.
func (f fence) admitsStep(s *kv.Step) bool {
	mine := s.Session == kv.NoSession || f.ownsSession(s.Session)
	switch s.Act {
	case kv.ActPut:
		return mine && f.hasOrdered(s.Key)
	case kv.ActAppend:
		return mine && f.HasAll(key.AppendUnordered(nil, s.Key))
	case kv.ActRemove:
		return f.hasOrdered(s.Key)
	case kv.ActRemoveRange:
		return f.HasAll(sharedPrefix(s.Key, s.End))
	case kv.ActOpenSession:
		if s.Session <= 0 {
			s.Session = sessionID(f.user, rand.Uint32())
		}
		return f.ownsSession(s.Session)
	case kv.ActCloseSession:
		return mine
	case kv.ActBoundary:
		return true
	}
	return false
}

// sharedPrefix returns the decoded prefix that all keys between two order-encoded keys have in
// common. It is empty if the two are at different levels of the hierarchy.
func sharedPrefix(from, to []byte) []byte {
	return key.AppendUnordered(nil, engine.CommonPrefix(from, to))
}

// admitsQuery checks the keys that a query names. Ranges without a hash key and resumed scans are
// admitted, since shows filters their rows.
func (f fence) admitsQuery(q kv.Query) bool {
	switch q := q.(type) {
	case *kv.Lookup:
		if len(q.Prefix) > 0 {
			return f.model != setting.ModelOrdered && f.hasKey(q.Prefix) // a hash key tells the part, the beginning of a key does not
		}
		return !slices.ContainsFunc(q.Keys, func(k []byte) bool { return !f.hasKey(k) })
	case *kv.Range, *kv.Select:
		hashKey := kv.WantOf(q).HashKey
		return len(hashKey) == 0 || f.Has(hashKey)
	case kv.Resume, nil:
		return true
	}
	return f.model == setting.ModelBins || f.model == setting.ModelRecords && f.hasPlace(q.Place())
}

// hasKey reports whether the caller may access a stored key in a table of records or an ordered
// table. An index entry is judged by the record that it points to.
func (f fence) hasKey(stored []byte) bool {
	if f.model == setting.ModelRecords {
		_, hashKey, _, err := key.DecodeStored(stored)
		return err == nil && f.Has(hashKey)
	}
	switch kind, rest := f.orderedRow(stored); kind {
	case key.RowRecord:
		return f.hasOrdered(rest)
	case key.RowIndex:
		_, record, err := key.DecodeIndex(rest)
		return err == nil && f.hasOrdered(record)
	case key.RowSession:
		return len(rest) == 8 && f.ownsSession(int64(binary.BigEndian.Uint64(rest)))
	default:
		return kind == key.RowCounters // where notifications begin
	}
}

// orderedRow splits a stored key of an ordered table into the kind of its row and the rest. The
// kind is 0 for a key that is too short, and in tables of other models.
func (f fence) orderedRow(stored []byte) (key.Row, []byte) {
	if f.model != setting.ModelOrdered || len(stored) < key.RowPrefixLen {
		return 0, nil
	}
	return key.Row(stored[key.RowPrefixLen-1]), stored[key.RowPrefixLen:]
}

func (f fence) hasOrdered(k []byte) bool {
	var buf [256]byte // keeps most keys off the heap
	return f.Has(key.AppendUnordered(buf[:0], k))
}

// shows filters a scan. A row of notifications stays, without the events of others, so that its
// reader moves on.
func (f fence) shows(stored []byte, r *kv.Record) bool {
	if kind, _ := f.orderedRow(stored); kind == key.RowChange {
		r.Value = f.ownEvents(r.Value)
		return true
	}
	return f.model == setting.ModelBins || f.hasKey(stored)
}

// ownEvents returns the encoded events that the caller may see. The removal of a range is kept if
// it may overlap the caller's parts.
func (f fence) ownEvents(events []byte) (own []byte) {
	for len(events) > 0 {
		e, rest, err := kv.CutEvent(events)
		if err != nil {
			break
		}
		if e.What == kv.RemovedRange && f.HasSome(sharedPrefix(e.Key, e.End)) || f.hasOrdered(e.Key) {
			own = kv.AppendEvent(own, &e)
		}
		events = rest
	}
	return own
}

// showsChange reports whether a change of the feed may be sent to the caller. A deletion that could
// concern a visible record is always sent, or the consumer's copy would keep that record for ever.
func (f fence) showsChange(c *feed.Change) bool {
	switch {
	case c.Kind == feed.Wipe: // concerns every hash key
		return true
	case c.Kind == feed.Drop:
		return len(c.Key) == 0 || f.Has(c.Key)
	case f.model != setting.ModelBins:
		return f.hasKey(c.Key)
	case c.Kind == feed.Remove: // has a digest and no set; the follower may hold the record
		return true
	}
	r, err := row.Decode(c.Value)
	return err == nil && f.Has(r.Set)
}

// SessionID draws a number for a session of an ordered table that tells whose it is. Closing a
// session deletes its records, so a caller with a part of the table may only use such sessions.
//
//	bit 52: set, which no shard's counter reaches │ 20 bits: hash of user and rest │ 32 bits: random
func (g *Gate) SessionID(who *auth.Caller) int64 { return sessionID(g.guard.Name(who), rand.Uint32()) }

func sessionID(user string, random uint32) int64 {
	sum := sha256.Sum256(binary.BigEndian.AppendUint32([]byte(user), random))
	return 1<<52 | int64(binary.BigEndian.Uint32(sum[:])>>12)<<32 | int64(random)
}

func (f fence) ownsSession(id int64) bool { return id == sessionID(f.user, uint32(id)) }
