package gaps

import (
	"bytes"
	"hash/crc32"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

const (
	// deletesPerSurvey and expiringPerSurvey are the writes to one hash key that pay for a survey, which
	// takes about as long as ten of them.
	deletesPerSurvey  = 64
	expiringPerSurvey = 256
	// counters is the number of hash keys that are counted at once.
	counters = 256
)

// tally counts deletes, and puts with an expiry, by their hash keys. A hash key keeps its counter while it is
// written more often than the others that share it, so scattered writes never ask for a survey.
type tally struct {
	counters *[counters]counter
	due      []*counter
}

type counter struct {
	hash              uint32
	deletes, expiring uint32
	// These are set while it is due. The keys alias the batch.
	prefix, firstDeleted, lastDeleted []byte
	nowMS                             uint64
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// counterOf returns the counter of a stored key's hash key, or nil, and the prefix of that hash key.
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

// deleted counts a delete. nowMS is a time at which the record is gone, or 0 if it has left the engine.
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

// put counts a record if it expires. One that has expired already is the delete of a duplicated table.
func (t *tally) put(stored, value []byte) {
	lastMS := record.LastMSOf(value)
	if lastMS == 0 {
		return
	}
	h, _, _ := record.Decode(value) // a damaged one gives the time 0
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

// drain asks for the surveys that are due: around the last delete, and at both ends of a hash key whose
// records expire, since either may be the old one.
func (t *tally) drain(clockMS uint64, ask func(request)) {
	for _, c := range t.due {
		bounds, nowMS := kv.Span{Lower: bytes.Clone(c.prefix), Upper: key.Successor(c.prefix)}, max(clockMS, c.nowMS)
		if bytes.Compare(c.firstDeleted, c.lastDeleted) < 0 { // a walk forwards costs far less than the next survey's backwards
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
