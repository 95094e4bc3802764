package shard

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// This file is the read side of the change feed. Package apply stores one row of changes per
// version. A consumer reads the existing records with CopyFrom and then tails the rows with
// ChangesAfter; the leader trims them with ForgetChanges.
//
// A "follower" in this file is such a consumer, not a raft follower. Its position is a history and
// a version. Versions of different histories cannot be compared; see apply.State.History.

// kept is an immutable record of the part of the feed that the replica has. The entry at log index
// i has version base+i. from is the oldest version whose changes are stored, or 0 if the feed is
// off, and bytes is their total size.
type kept struct {
	history, base, cut, from uint64 // see apply.State
	bytes                    uint64
	// storedFrom is from as the engine has it; see retractChanges. A compaction frees only the changes before it.
	storedFrom uint64
	sinceMS    uint64 // see apply.State.ChangesSinceMS
}

// publishChanges makes the feed's bounds in st visible to consumers. st must have been stored.
func (m *machine) publishChanges(st apply.State) {
	m.timers.Store(st.Timers)
	now := kept{st.History, st.Base, st.Cut, st.ChangesFrom, st.ChangesBytes, st.ChangesFrom, st.ChangesSinceMS()}
	if old := m.kept.Load(); old == nil || *old != now {
		m.kept.Store(&now)
	}
}

// retractChanges tells followers which changes st no longer has, before they leave the engine. A
// read in between would otherwise take the missing rows for versions that changed nothing.
func (m *machine) retractChanges(st apply.State) {
	if old := m.kept.Load(); old != nil && old.from != 0 && old.from != st.ChangesFrom {
		less := *old
		less.from, less.sinceMS = st.ChangesFrom, st.ChangesSinceMS()
		m.kept.Store(&less)
	}
}

// Changes is one page of the feed, or of a copy, for a consumer.
type Changes struct {
	Page []byte // see feed.AppendBatch
	// At is the consumer's position once it has processed the page. It may advance even if the page
	// is empty, because entries that change nothing use up versions too.
	At feed.Position
	// UntilMS says that all changes are there that were written before this time, by the
	// clock of the shard.
	UntilMS uint64
	// Owed says that a write which has been applied has more changes to come; see deferred.Rule.Owed.
	Owed bool
	// Next is the key to go on with after a part of a copy, empty at its end.
	Next []byte
}

// KeepChanges turns the change feed on or off. The leader stamps the setting into each entry that
// it proposes, so that all replicas switch at the same index. An idle shard does not switch until
// its next entry.
func (p *Shard) KeepChanges(on bool) { p.follow.Store(on) }

// ChangesBegin returns the version at which the shard began as a child or a re-formed group, and
// the earliest position from which its own changes can still be read.
func (p *Shard) ChangesBegin() (cut uint64, from feed.Position) {
	k := p.machine.kept.Load()
	return k.cut, feed.Position{History: k.history, Version: max(k.from-min(k.from, 1), k.cut)}
}

// ChangesAfter reads the changes after a position, oldest first. It stops once the page has reached
// maxBytes, but never in the middle of a version. It does not wait: if there is nothing new, At
// equals at, and Applied signals when to ask again. The zero position returns the current position
// and no changes.
//
// kv.ErrOutdated means that the consumer cannot continue from at, because the changes have been
// deleted or the shard has a new history. kv.ErrDenied means that the table keeps no changes.
func (p *Shard) ChangesAfter(at feed.Position, maxBytes int) (Changes, error) {
	return p.changesAfter(at, maxBytes, plainChanges)
}

// MarkedChangesAfter is ChangesAfter with the marks and receipts of transactions and the notes of rules, for readers that know them.
func (p *Shard) MarkedChangesAfter(at feed.Position, maxBytes int) (Changes, error) {
	return p.changesAfter(at, maxBytes, storedChanges)
}

// TaggedChangesAfter is ChangesAfter with those marks that tell which transaction has made a change.
func (p *Shard) TaggedChangesAfter(at feed.Position, maxBytes int) (Changes, error) {
	return p.changesAfter(at, maxBytes, taggedChanges)
}

// DetailedChangesAfter is TaggedChangesAfter with old values and expiries, which no other reader is given.
func (p *Shard) DetailedChangesAfter(at feed.Position, maxBytes int) (Changes, error) {
	return p.changesAfter(at, maxBytes, detailedChanges)
}

// OldestPosition returns the earliest position from which the feed can be read, also from before a split.
func (p *Shard) OldestPosition() feed.Position {
	k := p.machine.kept.Load()
	return feed.Position{History: k.history, Version: max(k.from, 1) - 1}
}

// ArchivedChangesAfter is MarkedChangesAfter for a restore, to which a deferred rule owes nothing but its note.
func (p *Shard) ArchivedChangesAfter(at feed.Position, maxBytes int) (Changes, error) {
	return p.readChanges(at, maxBytes, storedChanges)
}

// detail is how much of the stored changes a reader is given.
type detail int

const (
	plainChanges detail = iota
	taggedChanges
	detailedChanges
	storedChanges
)

// reduce returns the part of a batch that is given with some detail, or nil.
func (p *Shard) reduce(batch []byte, version uint64, d detail) (_ []byte, err error) {
	if d != detailedChanges && p.machine.timers.Load() != nil {
		if batch, err = feed.WithoutDetails(batch); batch == nil {
			return nil, err
		}
	}
	if d < storedChanges {
		batch = feed.WithoutNote(batch)
	}
	switch {
	case batch == nil || d == storedChanges:
		return batch, nil
	case d >= taggedChanges && feed.HasMarks(batch):
		batch, err = feed.FilterBatch(batch, func(c *feed.Change) bool {
			c.Exact = object.Expiry{}
			return true
		})
	default:
		batch, err = feed.Unmarked(batch)
	}
	if batch == nil {
		return nil, err
	}
	return feed.Localised(batch, p.id.Number, version)
}

// changesAfter is readChanges for a reader that learns of a deferred rule only by the changes that follow it.
func (p *Shard) changesAfter(at feed.Position, maxBytes int, d detail) (Changes, error) {
	clock, owedMS := p.ClockMS(), p.machine.rules.Load().OwedSinceMS(p.Slots())
	out, err := p.readChanges(at, maxBytes, d)
	if out.UntilMS = min(out.UntilMS, clock); owedMS != 0 {
		out.Owed, out.UntilMS = true, min(out.UntilMS, owedMS)
	}
	return out, err
}

func (p *Shard) readChanges(at feed.Position, maxBytes int, d detail) (Changes, error) {
	// The clock is read before the applied index. Entries may be applied between the two reads, and
	// UntilMS must not cover changes that lie beyond the returned position.
	clock, k := p.ClockMS(), p.machine.kept.Load()
	// The start of a new feed is published before the version, and "now" must not lie before that start.
	now := feed.Position{History: k.history, Version: max(p.machine.version.Load()+1, k.from) - 1}
	switch {
	case k.from == 0:
		return Changes{},
			fmt.Errorf("%w: the table's change feed is disabled; enable it with the setting changes.keep", kv.ErrDenied)
	case at == feed.Position{}:
		return Changes{At: now, UntilMS: clock}, nil
	case at.History != now.History:
		return Changes{}, fmt.Errorf("%w: the shard has been rebuilt since that position", kv.ErrOutdated)
	case at.Version+1 < k.from:
		return Changes{}, fmt.Errorf("%w: changes are retained from version %d onwards, but version %d was requested",
			kv.ErrOutdated, k.from, at.Version+1)
	case at.Version >= now.Version:
		return Changes{At: at, UntilMS: clock}, nil
	}
	out := Changes{At: now, UntilMS: clock}
	var malformed error
	err := p.eachChange(at.Version+1, now.Version+1, func(version uint64, batch []byte) bool {
		if batch, malformed = p.reduce(batch, version, d); batch == nil {
			return malformed == nil
		}
		out.Page = feed.AppendBatch(out.Page, version, batch)
		if len(out.Page) < maxBytes {
			return true
		}
		// Others may have the same stamp, which is why UntilMS speaks of what is before it.
		out.At.Version, out.UntilMS = version, feed.Stamp(batch)
		return false
	})
	if from := p.machine.kept.Load().from; err == nil && (from == 0 || from > at.Version+1) { // deleted while it was read
		return p.readChanges(at, maxBytes, d)
	}
	return out, cmp.Or(err, malformed)
}

// CopyFrom reads a page of live records, starting at the stored key from. Each is encoded as a put
// with the version and time of its last write. Changes.Next is the key to continue at.
//
// at is the position that the consumer noted before it began to copy. A replica that has not
// reached it yet returns kv.ErrBusy. Successive pages do not share a snapshot; each reflects at
// least all changes up to the returned At.
func (p *Shard) CopyFrom(at feed.Position, from []byte, maxBytes int) (Changes, error) {
	k, applied := p.machine.kept.Load(), p.AppliedIndex()
	out := Changes{At: feed.Position{History: k.history, Version: k.base + applied}, UntilMS: p.ClockMS()}
	switch {
	case at.History != k.history:
		return Changes{}, fmt.Errorf("%w: the shard has been rebuilt since that position", kv.ErrOutdated)
	case at.Version > out.At.Version:
		return Changes{},
			fmt.Errorf("%w: the replica has just become the leader, and has not reached that position yet", kv.ErrBusy)
	}
	drops := p.Drops() // before the engine, from which records vanish before they are forgotten
	h, err := p.Acquire()
	if err != nil {
		return Changes{}, kv.ErrUnknown
	}
	defer h.Release()
	lower, upper := p.Slots().Bounds()
	if bytes.Compare(from, lower) > 0 {
		lower = from
	}
	var w feed.Writer
	now := p.NowSec()
	err = scanRecords(h, engine.IterOptions{Lower: lower, Upper: upper, Bulk: true, Label: "copy"}, func(k, value []byte, stored record.Header) error {
		if !eval.Visible(now, drops, k, value, stored.Expire, stored.Index, stored.WriteTimeMS) {
			return nil
		}
		w.Reset(stored.WriteTimeMS)
		w.Put(k, value, stored.Expire, false)
		w.End()
		if out.Page = feed.AppendBatch(out.Page, stored.Index, w.Bytes()); len(out.Page) < maxBytes {
			return nil
		}
		out.Next = append(bytes.Clone(k), 0)
		return errEnough
	})
	p.NoteDamage(err)
	return out, err
}

// changesRows replaces pageRows for the feed, whose consumers come often and for few rows.
const changesRows = 256

// eachChange calls visit for the changes of the versions in [from, to), oldest first, until it
// returns false. The rows are stored newest first (see engine.LogPrefix), hence the reverse
// iterator. batch is valid only during the call.
func (p *Shard) eachChange(from, to uint64, visit func(version uint64, batch []byte) bool) error {
	h, err := p.Acquire()
	if err != nil {
		return kv.ErrUnknown // closed a moment ago
	}
	defer h.Release()
	lower, upper := apply.ChangesRange(from, to)
	it, err := h.NewIter(engine.IterOptions{Lower: lower, Upper: upper, Reverse: true, Label: "changes"})
	if err != nil {
		return err
	}
	defer it.Close()
	var page engine.Page
	for rows := 1; ; rows = min(16*rows, changesRows) { // the trimming of each second mostly needs one row
		if err := it.Next(rows, pageBytes, &page); err != nil || page.Len() == 0 {
			p.NoteDamage(err)
			return err
		}
		for i := range page.Len() {
			version, ok := apply.ChangesVersion(page.Key(i))
			if !ok {
				return fmt.Errorf("%w: unexpected row %x in the change feed", engine.ErrCorruption, page.Key(i))
			}
			if !visit(version, page.Value(i)) {
				return nil
			}
		}
	}
}

// ChangesCutShort reports whether this replica leads and its last trimming of the feed had to
// delete changes within their retention time to meet the size limit.
func (p *Shard) ChangesCutShort() bool { return p.cutShort.Load() && p.leadership.get().mine }

// maxForgotten bounds the changes looked at for one entry that deletes them.
const maxForgotten = 64 << 20

// slack batches the deletion of changes, because each deletion makes the engine rewrite its newest
// files. Changes may outlive their retention by 1/slack, and a feed that exceeds its size limit is
// trimmed to 1/slack below it.
const slack = 8

// ForgetChanges deletes changes older than an age, and the oldest beyond a size. Only the
// leader does it; others are told by the log.
//
// It scans the feed on the calling goroutine but does not wait for the proposal. While one is in
// flight, further calls do nothing. After a failure the next call simply tries again.
func (p *Shard) ForgetChanges(age time.Duration, maxBytes uint64) {
	k := p.machine.kept.Load()
	if k.from == 0 || !p.leadership.get().mine || !p.forgetting.CompareAndSwap(false, true) {
		return
	}
	var f command.Forget
	clock, ms := p.ClockMS(), uint64(age.Milliseconds())
	before := clock - min(ms, clock)
	loaded := p.loadedChanges(k.from)
	if k.bytes > maxBytes+loaded {
		maxBytes -= maxBytes / slack
	}
	maxBytes += loaded
	early := false
	err := p.eachChange(k.from, k.base+p.AppliedIndex(), func(version uint64, batch []byte) bool {
		if f.Version == 0 && feed.Stamp(batch)+ms/slack >= before && k.bytes <= maxBytes {
			return false
		}
		if feed.Stamp(batch) >= before && k.bytes-min(f.Bytes, k.bytes) <= maxBytes || f.Bytes >= maxForgotten {
			return false
		}
		f.Version, f.Bytes = version, f.Bytes+uint64(len(batch))
		f.StampMS = feed.Stamp(batch)
		early = feed.Stamp(batch) >= before
		return true
	})
	if f.Version != 0 {
		p.cutShort.Store(early)
	}
	if err != nil || f.Version == 0 {
		p.forgetting.Store(false)
		return
	}
	p.propose(command.KindForget, f.AppendTo(nil), func(error) { p.forgetting.Store(false) })
}
