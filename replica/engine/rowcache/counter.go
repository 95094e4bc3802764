package rowcache

import (
	"bytes"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// maxTries bounds the attempts to open an iterator between two writes to counted sections.
const maxTries = 8

// known is what the cache has of a hash key's count at one moment.
type known struct {
	whole bool   // nothing is left to count
	live  uint64 // outside of the stale sections
	tally *tally // or nil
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

// stillKnown reports whether no write has begun in the sections that were not stale.
func (k *hashKey) stillKnown(was known, nowMS uint64) bool {
	k.shard.mu.Lock()
	defer k.shard.mu.Unlock()
	stale, _ := was.tally.stale(nowMS)
	return k.tallyLocked() == was.tally && len(stale) == len(was.stale) && k.of.all.Load() <= was.tally.asOf
}

// spans returns those of the sections that are not stale. The hash key ends at upper.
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

// newCounter opens a walk over a whole hash key with IterOptions.Counts. The sections that it skips are unchanged
// in its view, so the total is that of one moment.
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
	if len(o.Skip) > 0 { // what is skipped may have been alive a moment ago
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

// counted is the walk over a hash key whose count is known.
type counted struct{ live int }

// Next implements engine.Iter.
func (c *counted) Next(_, _ int, p *engine.Page) error {
	p.Reset()
	p.Counted, c.live = c.live, 0
	return nil
}

// Close implements engine.Iter.
func (*counted) Close() {}

// counter shows the rows that have to be counted, and counts them too. If it gets to their end, it caches the result.
type counter struct {
	engine.Iter
	key         hashKey
	nowMS       uint64
	sectionRows int
	empty       count // with which a section begins

	former   []section // of the tally that the walk builds on
	reached  int       // of them
	stale    []int     // those that it has yet to reach
	sections []section // so far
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

// reach goes through the former sections that begin at or before a key, and returns the records of those it skips.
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
	if len(stored) == len(c.key.prefix) || malformed(value) { // every reader must see these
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
