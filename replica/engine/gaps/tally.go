package gaps

import (
	"bytes"
	"hash/crc32"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

const (
	// deletesPerSurvey and expiringPerSurvey are the numbers of deletes and of expiring puts on one hash key
	// that trigger a survey. A survey takes about as long as ten such writes.
	deletesPerSurvey  = 64
	expiringPerSurvey = 256
	// counters is the number of hash keys that a tally can track at one time.
	counters = 256
)

// A tally counts two kinds of write per hash key: deletes, and puts with an expiry. Several hash keys map to
// each counter, and a hash key owns the counter only while that key is written more often than the others.
// Writes that are scattered over many hash keys therefore never trigger a survey.
type tally struct {
	counters *[counters]counter
	due      []*counter
}

type counter struct {
	hash              uint32
	deletes, expiring uint32
	// These fields are set while the counter is in tally.due. The keys alias the batch.
	prefix, firstDeleted, lastDeleted []byte
	nowMS                             uint64
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// counterOf returns the counter for a stored key's hash key, and the hash key's prefix. It returns nil if the
// record has no sort key, or if another hash key occupies the counter.
func (t *tally) counterOf(stored []byte) (*counter, []byte) {
	_, _, sortKey, err := key.DecodeStored(stored)
	if err != nil || len(sortKey) == 0 {
		return nil, nil
	}
	if t.counters == nil {
		t.counters = new([counters]counter)
	}
	prefix := stored[:len(stored)-len(sortKey)]
	hash := crc32.Checksum(prefix, castagnoli)
	c := &t.counters[hash%counters]
	switch {
	case c.hash == hash:
	case c.prefix != nil:
		return nil, nil
	case c.deletes > 0:
		c.deletes--
		return nil, nil
	case c.expiring > 0:
		c.expiring--
		return nil, nil
	default:
		c.hash = hash
	}
	return c, prefix
}

// deleted counts the deletion of the record with the given stored key. If the record was deleted by making it
// expire, nowMS is a time at which the record is known to be expired. If its row was removed from the engine,
// nowMS is 0.
func (t *tally) deleted(stored []byte, nowMS uint64) {
	if c, prefix := t.counterOf(stored); c != nil {
		if c.deletes++; c.deletes >= deletesPerSurvey {
			if c.lastDeleted = stored; c.firstDeleted == nil {
				c.firstDeleted = stored
			}
			t.makeDue(c, prefix, nowMS)
		}
	}
}

// put counts a put if the record has an expiry. A record that is already expired when written is a tombstone
// of a duplicated table, and counts as a delete.
func (t *tally) put(stored, value []byte) {
	lastMS := record.LastMSOf(value)
	if lastMS == 0 {
		return
	}
	h, _, _ := record.Decode(value) // a corrupt header yields a write time of 0
	if lastMS < h.WriteTimeMS {
		t.deleted(stored, h.WriteTimeMS)
	} else if c, prefix := t.counterOf(stored); c != nil {
		if c.expiring++; c.expiring >= expiringPerSurvey {
			t.makeDue(c, prefix, h.WriteTimeMS)
		}
	}
}

func (t *tally) makeDue(c *counter, prefix []byte, nowMS uint64) {
	if c.prefix == nil {
		t.due = append(t.due, c)
	}
	c.prefix, c.nowMS = prefix, max(c.nowMS, nowMS)
}

// drain requests the pending surveys: one around the last delete, and one at each end of a hash key with
// expiring records, because the oldest records could be at either end.
func (t *tally) drain(clockMS uint64, ask func(request)) {
	for _, c := range t.due {
		bounds, nowMS := kv.Span{Lower: bytes.Clone(c.prefix), Upper: key.Successor(c.prefix)}, max(clockMS, c.nowMS)
		// scanning forwards here is much cheaper than leaving it to the next survey's backward scan
		if bytes.Compare(c.firstDeleted, c.lastDeleted) < 0 {
			upToLast := kv.Span{Lower: bounds.Lower, Upper: after(c.lastDeleted)}
			ask(request{bounds: upToLast, at: after(c.firstDeleted), nowMS: nowMS})
		}
		if c.lastDeleted != nil {
			ask(request{bounds: bounds, at: after(c.lastDeleted), nowMS: nowMS})
			c.deletes = 0
		}
		if c.expiring >= expiringPerSurvey {
			ask(request{bounds: bounds, at: bounds.Lower, nowMS: nowMS})
			ask(request{bounds: bounds, at: bounds.Upper, nowMS: nowMS})
			c.expiring = 0
		}
		c.prefix, c.firstDeleted, c.lastDeleted, c.nowMS = nil, nil, nil, 0
	}
	t.due = t.due[:0]
}
