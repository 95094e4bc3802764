package apply

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// What an entry has changed is stored beside the records, as one row under the version of
// the entry, if the table's changes are followed:
//
//	FF FF FF FF "z" │ version u64 BE, inverted  ─►  a batch of package feed
//
// So the changes are in every replica, and go where the records go: into snapshots, and
// into the shards that splits make.

// ChangesKey is where the changes of a version are stored.
func ChangesKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64(bytes.Clone(engine.LogPrefix), ^version)
}

// ChangesRange is where the changes of the versions from from on and below to are stored, the
// newest first. from is at least 1.
func ChangesRange(from, to uint64) (lower, upper []byte) {
	return ChangesKey(to - 1), ChangesKey(from - 1)
}

// ChangesVersion is the version of a row of changes; false for other rows.
func ChangesVersion(stored []byte) (uint64, bool) {
	n := len(engine.LogPrefix)
	if len(stored) != n+8 || !bytes.HasPrefix(stored, engine.LogPrefix) {
		return 0, false
	}
	return ^binary.BigEndian.Uint64(stored[n:]), true
}

// changes collects the feed row of the current entry.
//
// The feed says of each put whether it replaced a live record, which a plain put would not
// otherwise have to find out. The answer comes from the Known cache or the overlay where possible.
// The remaining keys are read with one MultiGet (see seek), and their changes are patched in place.
type changes struct {
	feed feed.Writer
	buf  []byte // stored header of a record that was looked for
	err  error  // of the first lookup that failed
	// What was put and is not in the run is looked for once the entry ends, all at once.
	sought [][]byte
	places []int // of their changes
	page   engine.Page
	peeked []byte // see op.peek
}

// rest drops oversized buffers and references to log entries at the end of a run.
func (c *changes) rest() {
	if cap(c.buf) > maxIdleRecord {
		c.buf = nil
	}
	if cap(c.peeked) > maxIdleRecord {
		c.peeked = nil
	}
	c.feed.Shrink(maxIdleRecord)
	if c.page.Bytes() > maxIdleRecord {
		c.page = engine.Page{}
	}
	c.sought, c.places = nil, nil // they alias entries
}

func (o *op) beginChanges() { o.changes.feed.Reset(o.stampMS) }

// settle resolves the pending lookups. It must precede any change of the clock or the drops within
// an entry. A replica with a cache hit decided at the time of the put whether the old record was
// live, and one that reads storage must decide under the same conditions.
func (o *op) settle() { o.changes.err = errors.Join(o.changes.err, o.seek()) }

// seek looks up the keys of the puts that are still unresolved, and marks their changes if a live
// record was there. If the values are too large for one MultiGet, it reads them one by one, with
// the same result.
func (o *op) seek() error {
	c := &o.changes
	if len(c.sought) == 0 {
		return nil
	}
	defer func() { c.sought, c.places = c.sought[:0], c.places[:0] }()
	err := o.storage.MultiGet(c.sought, &c.page)
	if errors.Is(err, engine.ErrTooMuch) {
		for i, key := range c.sought {
			if o.stored(key) {
				c.feed.Existed(c.places[i])
			}
		}
		return c.err
	}
	for i := 0; err == nil && i < len(c.sought); i++ {
		if !c.page.Found(i) {
			continue
		}
		var live bool
		if _, live, err = o.decodeLive(c.sought[i], c.page.Value(i)); live {
			c.feed.Existed(c.places[i])
		}
	}
	return err
}

// known records the new state of key in the Known cache, and returns whether it had a live record
// before. known is false if only a read of the engine can tell.
func (o *op) known(key []byte, gone bool, expire uint32) (existed, known bool) {
	if old, ok := o.facts.swap(key, gone, expire); ok {
		return old.live(o.nowSec), true
	}
	p, hit := o.run.find(key)
	return hit && o.live(p), hit
}

// stored reports whether the engine has a live record for key, ignoring the run's writes. It has
// its own buffer, so the result of an earlier lookup stays valid. An error is saved for endChanges.
func (o *op) stored(key []byte) (live bool) {
	stored, found, err := o.ahead.get(o.storage, key, o.changes.buf[:0])
	if err == nil && found {
		o.changes.buf = stored
		_, live, err = o.decodeLive(key, stored)
	}
	if o.changes.err == nil {
		o.changes.err = err
	}
	return live
}

// endChanges adds the entry's feed row to the batch. If the feed was just turned on or off, it
// deletes all older rows.
func (o *op) endChanges() error {
	if o.settle(); o.changes.err != nil {
		return o.changes.err
	}
	st := &o.state
	// The entry says whether the feed is on now, and the state whether it was before.
	if o.follow == (st.ChangesFrom == 0) {
		o.batch.DeleteRange(ChangesRange(1, o.version))
		st.ChangesFrom, st.ChangesBytes = 0, 0
		if o.follow {
			st.ChangesFrom = o.version
		}
	}
	o.changes.feed.End()
	if row := o.changes.feed.Bytes(); row != nil {
		o.batch.Put(ChangesKey(o.version), row)
		st.ChangesBytes += uint64(len(row))
	}
	return nil
}

// forget deletes the feed up to a version that the leader has chosen. A version outside of what is
// kept comes from an outdated proposal, and is ignored.
func (o *op) forget(body []byte) error {
	f, err := command.DecodeForget(body)
	st := &o.state
	if err != nil || st.ChangesFrom == 0 || f.Version < st.ChangesFrom || f.Version >= o.version {
		return err
	}
	o.batch.DeleteRange(ChangesRange(st.ChangesFrom, f.Version+1))
	st.ChangesFrom, st.ChangesBytes = f.Version+1, st.ChangesBytes-min(f.Bytes, st.ChangesBytes)
	if f.StampMS != 0 && o.has(release.FeedTimes) {
		o.setFeedSince(f.StampMS)
	}
	return nil
}
