package apply

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/setcount"
)

// This file is the receiving side of duplication between clusters; package duplicate sends.
// Conflicts are resolved per record by last-writer-wins (see op.compare). An incoming write keeps
// its original time and origin, so every cluster ranks it alike and a repeated delivery has no
// effect. Writes from Apache Pegasus are the exception: they are applied like local ones, in order
// of arrival.

// KeepDeletesMS is for how long a duplicated table remembers what was deleted or has expired, so
// that older writes which arrive late from another cluster do not bring it back. Whoever sends
// changes that are older copies anew.
//
// What was deleted is stored as a record without a value that has expired in that moment: reads
// hide it and compactions drop it as they do with all that expires, but later, see PurgeSec.
const KeepDeletesMS = 24 * 60 * 60 * 1000

// maxCleared limits the records that one call of clear examines.
const maxCleared = 10_000

// SentKey returns the internal key under which a duplication's cursor is stored.
func SentKey(duplication uint64) []byte {
	return binary.BigEndian.AppendUint64(internalKey("sent"), duplication)
}

// sent stores the cursor of an outgoing duplication, or deletes it if it is empty.
func (o *op) sent(body []byte) error {
	s, err := command.DecodeSent(body)
	if err != nil {
		return err
	}
	if len(s.Cursor) == 0 {
		o.batch.Delete(SentKey(s.Duplication))
		return nil
	}
	o.keepDeletes()
	o.batch.Put(SentKey(s.Duplication), s.Cursor)
	return nil
}

// keepDeletes turns tombstones on, or keeps them on for another KeepDeletesMS. Apply must not read
// table settings, so it infers that the table is duplicated from the entries that duplication
// causes.
func (o *op) keepDeletes() {
	st := &o.state
	if st.DuplicatedMS = st.ClockMS; st.DeletesFrom == 0 {
		st.DeletesFrom = st.ClockMS
	}
}

// endDeletes turns tombstones off once no duplication has been seen for KeepDeletesMS. When the
// shard's clock is set back, it lowers the two timestamps with it.
func (s *State) endDeletes(k command.Kind) {
	switch {
	case s.DeletesFrom == 0:
	case s.ClockMS > s.DuplicatedMS+KeepDeletesMS:
		s.DeletesFrom, s.DuplicatedMS = 0, 0
	case k == command.KindClockBack: // which has deleted all that had expired
		s.DeletesFrom, s.DuplicatedMS = min(s.DeletesFrom, s.ClockMS), min(s.DuplicatedMS, s.ClockMS)
	}
}

// duplicate applies changes from another cluster. The shard's clock is advanced past each accepted
// change, so that a later local write wins against it. Status Invalid means that a wipe or drop did
// not fit; the changes before it remain applied. For Incomplete, see eachThatFits.
func (o *op) duplicate(w *kv.Duplicate, out *kv.Outcome) error {
	if w.Sender == kv.SenderPegasus {
		return o.fromPegasus(w, out)
	}
	o.keepDeletes()
	if w.Track.On {
		if err := o.trackUnmarked(w); err != nil {
			return err
		}
	}
	drops := o.state.Drops
	err := o.eachThatFits(w, out, func(version uint64, c *feed.Change) error {
		// A change without an origin was written in the sending table itself. Others were relayed
		// by it, and keep theirs.
		if c.Origin == (feed.Origin{}) {
			c.Origin = feed.Origin{Table: w.Table, Version: version}
		}
		if w.Sender == kv.SenderBins && c.Kind == feed.Put && len(c.Value) == 0 {
			c.Kind = feed.Remove // a copied tombstone: no row is empty
		}
		return o.takeOver(c, w.Sender == kv.SenderBins)
	})
	if o.state.Drops != drops { // only once, because a full copy can begin with thousands of rules
		o.storeDrops()
	}
	if errors.Is(err, errTooManyRules) {
		out.Status = kv.Invalid
		return nil
	}
	if err == nil && out.Status == kv.Incomplete {
		if !w.Track.On {
			return nil
		}
		return o.trackDivided(w)
	}
	if err == nil && w.Track.On {
		err = o.trackArrived(w)
	}
	if err == nil && len(w.Copied.To) > 0 {
		err = o.clear(w, out)
	}
	return err
}

var errEnoughEntries = errors.New("the log entry has enough index entries")

// eachThatFits is w.Each within the budget for index entries. If it ends early, the status is Incomplete and the sum is
// the number of changes that it has visited. The changes of one version stay together, unless they belong to a copy or
// have more entries than any write may have.
func (o *op) eachThatFits(w *kv.Duplicate, out *kv.Outcome, visit func(uint64, *feed.Change) error) error {
	var visited int64
	var previous uint64
	err := w.Each(func(version uint64, c *feed.Change) error {
		budget := entryIndexBytes
		if visited > 0 && version == previous && len(w.Copied.To) == 0 {
			budget += maxWriteIndexBytes
		}
		if o.indexedBeyond(budget) {
			return errEnoughEntries
		}
		visited++
		previous = version
		return visit(version, c)
	})
	if errors.Is(err, errEnoughEntries) {
		out.Status, out.Sum = kv.Incomplete, visited
		return nil
	}
	return err
}

// fromPegasus carries out writes of Apache Pegasus. The feed marks them, so that they are not sent back.
func (o *op) fromPegasus(w *kv.Duplicate, out *kv.Outcome) error {
	o.changes.feed.FromPegasus = true
	defer func() { o.changes.feed.FromPegasus = false }()
	return o.eachThatFits(w, out, func(_ uint64, c *feed.Change) error {
		if c.Kind == feed.Put {
			return o.store(c.Key, c.Value, c.Expire)
		}
		o.erase(c.Key)
		return nil
	})
}

// takeOver applies one change from another cluster, unless the record has the same or a later write
// here, or a later wipe or drop covers it. A delete or an already expired put becomes a tombstone.
// counted is set if the table keeps record counts.
func (o *op) takeOver(c *feed.Change, counted bool) error {
	switch c.Kind {
	case feed.Wipe:
		return o.takeWipe(c)
	case feed.Drop:
		return o.takeDrop(c)
	}
	h := record.Header{Expire: c.Expire, Index: o.version, WriteTimeMS: c.TimeMS, Origin: record.Origin(c.Origin)}
	if c.Exact != (object.Expiry{}) {
		h.SetExpiry(c.Exact)
	}
	// Tombstones and expired records count only until a compaction could have removed them, or
	// replicas would decide differently.
	o.catchUp(c.Key)
	before, stored, err := o.written(c.Key)
	if err != nil || o.outdated(c) || stored && o.state.Remembers(before.Header) && o.compare(&h, &before.Header) <= 0 {
		return err
	}
	existed := stored && o.visible(c.Key, &before)
	o.advance(c.TimeMS + 1)
	value := c.Value
	if c.Kind == feed.Remove || h.ExpiredAt(o.nowSec) { // it is remembered from now on, however long it was on its way
		value, h.Expire, h.Exact = nil, o.nowSec, object.Expiry{}
	}
	if taken := o.foreignChange(c.Key, value, h, existed); counted {
		o.changeCounted(&taken, &before, existed)
	} else {
		o.change(&taken)
	}
	return nil
}

// putForeign stores a record or tombstone with the time and origin that it has in another cluster.
// The feed passes both on, so that a third cluster ranks the write alike. A tombstone for a record
// that did not exist is no change.
func (o *op) putForeign(key, value []byte, h record.Header, existed bool) {
	c := o.foreignChange(key, value, h, existed)
	o.change(&c)
}

func (o *op) foreignChange(key, value []byte, h record.Header, existed bool) change {
	gone := h.ExpiredAt(o.nowSec)
	return change{
		key: key, value: value, header: h, removes: gone, tombstone: gone,
		cause: duplicated, existed: existed, origin: h.Origin,
	}
}

// outdated reports whether a write of another cluster is older than a wipe or a drop of its record.
func (o *op) outdated(c *feed.Change) bool {
	drops, swept := o.state.Drops, o.swept()
	if drops.Outdates(c.Key, c.TimeMS) || swept.Outdates(c.Key, c.TimeMS) {
		return true
	}
	r, err := row.Decode(c.Value) // only tables of model bins have drops of sets
	// The write has no version here yet. With 0, its time alone decides.
	return err == nil && (drops.HidesRecord(c.Key, r.Set, 0, c.TimeMS) || swept.OutdatesSet(c.Key, r.Set, c.TimeMS))
}

// dropped reports whether the set of a visible record was dropped after its last write.
func (o *op) dropped(key []byte, rec *found) bool {
	return row.Dropped(o.state.Drops, key, rec.value, rec.Index, rec.WriteTimeMS)
}

// compare orders two writes of a record and is positive if a wins. The later write time wins; ties
// are broken by the number of the originating table and then by the version there.
func (o *op) compare(a, b *record.Header) int {
	from := func(h *record.Header) record.Origin {
		if h.Origin == (record.Origin{}) {
			return record.Origin{Table: o.Number, Version: h.Index}
		}
		return h.Origin
	}
	x, y := from(a), from(b)
	return cmp.Or(cmp.Compare(a.WriteTimeMS, b.WriteTimeMS), cmp.Compare(x.Table, y.Table), cmp.Compare(x.Version, y.Version))
}

// AppendCopied appends the last write of a stored record to a page of changes, also if the record
// is deleted or has expired.
func AppendCopied(page, key, value []byte, h record.Header) []byte {
	c := feed.Change{Kind: feed.Put, Key: key, Value: value, Expire: h.Expire, Exact: h.Exact, TimeMS: h.WriteTimeMS, Origin: feed.Origin(h.Origin)}
	return c.AppendTo(page, h.Index)
}

// Rules is a set of wipes and truncations: *kv.Drops or *kv.SweptRules.
type Rules interface {
	EachWipe(visit func(r kv.WipeRule, beforeMS uint64, slots key.Slots))
	EachDrop(visit func(set string, beforeMS uint64, slots key.Slots))
}

// AppendRules appends what was wiped or dropped among some slots to a page of changes, for a copy
// that begins at a version.
func AppendRules(page []byte, d Rules, within key.Slots, version uint64) []byte {
	add := func(kind feed.Kind, rule []byte, beforeMS uint64, slots key.Slots) {
		slots = key.Slots{From: max(slots.From, within.From), To: min(slots.To, within.To)}
		if slots.Valid() {
			c := feed.Change{Kind: kind, Key: rule, TimeMS: beforeMS, Slots: slots}
			page = c.AppendTo(page, version)
		}
	}
	d.EachWipe(func(r kv.WipeRule, beforeMS uint64, slots key.Slots) {
		add(feed.Wipe, r.AppendTo(nil), beforeMS, slots)
	})
	d.EachDrop(func(set string, beforeMS uint64, slots key.Slots) { add(feed.Drop, []byte(set), beforeMS, slots) })
	return page
}

// takeWipe hides what another cluster has wiped.
func (o *op) takeWipe(c *feed.Change) error {
	rule, err := kv.DecodeWipeRule(c.Key)
	if err != nil || o.swept().CoversWipe(rule, c.TimeMS, c.Slots) {
		return err
	}
	next, ok := o.keepWipes(o.state.Drops.WithForeignWipe(rule, o.version+1, c.TimeMS, c.Slots))
	return o.takeRule(c, next, ok)
}

// takeDrop hides what another cluster has dropped.
func (o *op) takeDrop(c *feed.Change) error {
	if o.swept().CoversDrop(c.Key, c.TimeMS, c.Slots) {
		return nil
	}
	next, ok := o.state.Drops.WithForeign(c.Key, c.TimeMS, o.version+1, c.Slots)
	return o.takeRule(c, next, ok)
}

// errTooManyRules means that the shard cannot hold another wipe or drop. It becomes a status for
// the sender, which retries, and does not fail the replica.
var errTooManyRules = errors.New("too many wipes and drops")

// takeRule installs next, the rules that result from the wipe or drop c, and adds c to the feed. A
// rule that changes nothing is not passed on.
func (o *op) takeRule(c *feed.Change, next *kv.Drops, fits bool) error {
	if !fits {
		return errTooManyRules
	}
	if next == o.state.Drops {
		return nil
	}
	o.advance(c.TimeMS + 1)
	if o.follow {
		o.changes.feed.From(c.Origin, c.TimeMS)
		if c.Kind == feed.Wipe {
			o.changes.feed.Wipe(c.Key, c.Slots)
		} else {
			o.changes.feed.Drop(c.Key, c.TimeMS, c.Slots)
		}
	}
	o.counts.Degrade(setcount.Invalid)
	o.installDrops(next)
	return nil
}

// clear handles the deletes that a full copy implies. A record in the copied range that is missing
// from the copy is deleted if the sender is known to have had it: either it came from the sender
// before the copy began, or its version is at most Copied.Known. Other records have yet to reach
// the sender, and stay.
//
// After maxCleared records, many index entries or many bytes of keys, it stops and sets out.Next to the key at which to
// continue.
//
// Only entries that earlier releases have proposed get here. Package inbound now writes these deletes explicitly.
func (o *op) clear(w *kv.Duplicate, out *kv.Outcome) error {
	var copied [][]byte // in order
	if err := w.Each(func(_ uint64, c *feed.Change) error {
		copied = append(copied, c.Key)
		return nil
	}); err != nil {
		return err
	}
	slices.SortFunc(copied, bytes.Compare)
	o.advance(w.Copied.BeganMS)
	looked, keyBytes := 0, 0
	return o.walk(w.Copied.From, w.Copied.To, false, func(k []byte, rec found) (more bool, err error) {
		looked++
		enoughKeys := keyBytes > maxMade && o.has(release.Allowances)
		if looked > maxCleared || enoughKeys || (looked > 1 && o.indexedBeyond(entryIndexBytes)) {
			out.Next = bytes.Clone(k)
			return false, nil
		}
		had := rec.Index <= w.Copied.Known
		if rec.Origin.Table == w.Table {
			had = rec.WriteTimeMS < w.Copied.BeganMS
		}
		if _, there := slices.BinarySearchFunc(copied, k, bytes.Compare); there || !had || o.dropped(k, &rec) {
			return true, nil
		}
		k = o.run.clone(k)
		keyBytes += len(k)
		// The delete is dated just before the copy, so that it loses against whatever the sender
		// has written since.
		h := record.Header{Expire: o.nowSec, Index: o.version, WriteTimeMS: w.Copied.BeganMS - 1, Origin: record.Origin{Table: w.Table}}
		o.putForeign(k, nil, h, true)
		return true, nil
	})
}
