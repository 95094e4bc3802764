package rowcache

import (
	"bytes"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// maxTries limits how often opening a counting iterator is retried because a concurrent write changed a
// cached section.
const maxTries = 8

// known describes what the cache knows about the record count of a hash key at one point in time. The count may
// be complete, or may lack some sections of the hash key.
type known struct {
	whole bool   // the count is complete; no rows need to be read
	live  uint64 // live records outside the stale sections
	tally *tally // nil if the hash key has no tally
	stale []int
}

func (k *hashKey) known(nowMS uint64) known {
	s := k.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := k.tallyLocked(); t != nil {
		stale, live := t.stale(nowMS)
		s.hits++
		return known{whole: len(stale) == 0, live: live, tally: t, stale: stale}
	}
	entry, ok := s.readLocked(k.hash, k.id+countEntry, k.prefix, make([]byte, 0, countBytes))
	if !ok {
		s.misses++
	} else if c := decodeCount(entry); c.holdsAt(nowMS) {
		return known{whole: true, live: c.live}
	}
	return known{}
}

// stillKnown reports whether the sections that were valid in the given earlier state are still valid, which
// means that no write to them has started since.
func (k *hashKey) stillKnown(was known, nowMS uint64) bool {
	k.shard.mu.Lock()
	defer k.shard.mu.Unlock()
	stale, _ := was.tally.stale(nowMS)
	return k.tallyLocked() == was.tally && len(stale) == len(was.stale) && k.of.all.Load() <= was.tally.asOf
}

// spans returns the key spans of the sections that are not stale. upper is the end of the hash key.
func (n known) spans(upper []byte) (spans []kv.Span) {
	sections, from := n.tally.sections, 0
	for _, i := range n.stale {
		if from < i {
			spans = append(spans, kv.Span{Lower: sections[from].lower, Upper: sections[i].lower})
		}
		from = i + 1
	}
	if from < len(sections) {
		spans = append(spans, kv.Span{Lower: sections[from].lower, Upper: upper})
	}
	return spans
}

// newCounter opens an iterator that counts the records of a whole hash key; see IterOptions.Counts. The iterator
// skips the sections of the hash key whose counts are cached. Those sections have not changed between being
// counted and the opening of the iterator, so the total reflects a single point in time.
func (e *cached) newCounter(k hashKey, o engine.IterOptions) (engine.Iter, error) {
	for range maxTries {
		n := k.known(o.GoneAtMS)
		if n.whole {
			return &counted{int(n.live)}, nil
		}
		if n.tally == nil {
			break
		}
		c, err := e.openCounter(k, o, n)
		if err != nil || k.stillKnown(n, o.GoneAtMS) {
			return c, err
		}
		c.Close()
	}
	return e.openCounter(k, o, known{})
}

func (e *cached) openCounter(k hashKey, o engine.IterOptions, n known) (_ engine.Iter, err error) {
	k.prefix = bytes.Clone(k.prefix)
	c := &counter{key: k, nowMS: o.GoneAtMS, sectionRows: e.cache.sectionRows, empty: count{toMS: math.MaxUint64}}
	if len(o.Skip) > 0 { // the skipped records may have been live at an earlier time
		c.empty.fromMS = o.GoneAtMS
	}
	if n.tally == nil {
		c.begin(k.prefix)
	} else {
		c.former, c.stale, o.Skip = n.tally.sections, n.stale, slices.Concat(o.Skip, n.spans(o.Upper))
		c.sections = make([]section, 0, len(c.former)+1)
	}
	if c.Iter, err = e.Engine.NewIter(o); err != nil {
		return nil, err
	}
	return c, nil
}

// counted is an iterator for a hash key whose count is fully cached. It returns only the count, and no rows.
type counted struct{ live int }

// Next implements engine.Iter.
func (c *counted) Next(_, _ int, p *engine.Page) error {
	p.Reset()
	p.Counted, c.live = c.live, 0
	return nil
}

// Close implements engine.Iter.
func (*counted) Close() {}

// A counter is an iterator that returns the rows whose count is not cached, and also counts them itself. If
// it reaches the end, it caches the result.
type counter struct {
	engine.Iter
	key         hashKey
	nowMS       uint64
	sectionRows int
	empty       count // the initial count of a new section

	former   []section // sections of the cached tally that is being updated
	reached  int       // number of former sections processed
	stale    []int     // indexes of the stale sections not yet reached
	sections []section // the new sections built so far
	ended    bool
}

// Next implements engine.Iter.
func (c *counter) Next(maxRows, maxBytes int, p *engine.Page) error {
	if err := c.Iter.Next(maxRows, maxBytes, p); err != nil || c.ended {
		c.ended = true
		return err
	}
	for i := range p.Len() {
		p.Counted += c.reach(p.Key(i))
		c.add(p.Key(i), p.Value(i))
	}
	if c.ended = p.Len() == 0; c.ended {
		p.Counted = c.reach(engine.InternalPrefix)
		c.key.keepCount(c.sections, c.sectionRows)
	}
	return nil
}

// reach advances through the cached sections that start at or before the given stored key. It returns the number
// of live records in the sections that the iterator skips.
func (c *counter) reach(stored []byte) (skipped int) {
	for ; c.reached < len(c.former) && bytes.Compare(c.former[c.reached].lower, stored) <= 0; c.reached++ {
		if s := &c.former[c.reached]; len(c.stale) > 0 && c.stale[0] == c.reached {
			c.stale = c.stale[1:]
			c.begin(s.lower)
		} else {
			c.sections = append(c.sections, *s)
			skipped += int(s.live)
		}
	}
	return skipped
}

func (c *counter) begin(lower []byte) {
	c.sections = append(c.sections, section{lower: lower, count: c.empty})
}

func (c *counter) add(stored, value []byte) {
	if c.sections[len(c.sections)-1].rows >= c.sectionRows && len(stored) <= maxRecord {
		c.begin(bytes.Clone(stored))
	}
	s := &c.sections[len(c.sections)-1]
	s.rows++
	s.add(value, c.nowMS)
	// never skip a string value or a malformed row, because every reader must see it
	if len(stored) == len(c.key.prefix) || malformed(value) {
		s.void()
	}
}

func malformed(stored []byte) bool {
	if record.Plain(stored) {
		return false
	}
	_, _, err := record.Decode(stored)
	return err != nil
}
