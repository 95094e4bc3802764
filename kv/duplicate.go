package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Duplicate applies changes that are replicated from a table in another cluster. Conflicts are
// resolved by last-writer-wins: writes are compared by their time at the origin, then by the number
// of the origin table, then by their version there. A repeated or late delivery is therefore
// harmless. SenderPegasus is the exception to this rule.
type Duplicate struct {
	Sender Sender
	// Table is the random number that identifies the sending table among all clusters. It is 0 for
	// SenderPegasus, and only then.
	Table uint64
	// Slots encloses all changes of the page. A shard that does not own all of them applies nothing
	// and reports Outcome.Foreign.
	Slots key.Slots
	// Page holds the puts, removes, wipes and drops in the format of feed.AppendBatch. A record may
	// have only one change per version; see feed.ReadLast.
	Page []byte
	// Copied is set if the page belongs to a full copy of the table rather than to its change feed.
	Copied Copied
	// Track tells about the transactions of the sending table.
	Track Track
}

// Sender is the kind of table that a Duplicate comes from. The numbers are on disk.
type Sender uint8

// The senders.
const (
	SenderRecords Sender = iota // a table of model records
	SenderBins                  // a table of model bins
	// SenderPegasus is a table of Apache Pegasus. Its puts and removes are carried out in their order,
	// like those of clients: the copy of older records, which the operator makes, has no write times
	// to compare them with.
	SenderPegasus
)

// Copied describes one key range of a full copy. A record in the range that the sender is known to
// have had, but that is missing from the page, was deleted there without the deletion having been
// delivered.
type Copied struct {
	// From and To are stored keys. The page has every record of the sender in [From, To). To is
	// empty if the page is not part of a copy.
	From, To []byte
	// BeganMS is the sender's clock when the copy began. Known is a version of the receiving shard:
	// by that time the sender had applied the receiver's changes up to it.
	BeganMS, Known uint64
}

// LatestMS returns the latest time in d. Applying d may advance the shard's clock that far, which
// would expire records early, so the gate refuses times far in the future.
func (d *Duplicate) LatestMS() (ms uint64) {
	_ = d.Each(func(_ uint64, c *feed.Change) error {
		ms = max(ms, c.TimeMS)
		return nil
	})
	return max(ms, d.Copied.BeganMS)
}

// Each calls visit for the changes in order, each with its version in the sending shard. It stops
// at the first error, which is that of visit or wraps feed.ErrMalformed.
func (d *Duplicate) Each(visit func(version uint64, c *feed.Change) error) error {
	return feed.EachBatch(d.Page, func(version uint64, batch []byte) error {
		return feed.Read(batch, func(c *feed.Change) error { return visit(version, c) })
	})
}

var errNotDuplicated = errors.New("the change is not valid for duplication")

// Valid implements Write.
func (d *Duplicate) Valid() bool {
	if d.Sender > SenderPegasus || (d.Table == 0) != (d.Sender == SenderPegasus) || !d.Slots.Valid() || !d.validTrack() && !feed.HasDetails(d.Page) || !d.validReceipts() {
		return false
	}
	if lower, upper := d.Slots.Bounds(); len(d.Copied.To) > 0 && (bytes.Compare(d.Copied.From, lower) < 0 || bytes.Compare(d.Copied.To, upper) > 0) {
		return false // beyond the records lies the shard's own state
	}
	return d.Each(func(_ uint64, c *feed.Change) error {
		// A record's header has 48 bits for the time.
		if c.TimeMS >= 1<<48 || !d.allows(c) {
			return errNotDuplicated
		}
		return nil
	}) == nil
}

// binsKeyLen is the length of a stored key in a table of model bins: a slot and a digest.
const binsKeyLen = key.SlotLen + DigestLen

// allows reports whether a change fits the sender's data model and stays within d.Slots. The keys
// come from another cluster, and must not reach the shard's own state from key.StoredEnd upwards.
func (d *Duplicate) allows(c *feed.Change) bool {
	switch {
	case c.Exact.LastMS() != 0 && d.Sender != SenderRecords:
		return false
	case c.Kind == feed.Wipe:
		_, err := DecodeWipeRule(c.Key)
		return d.Sender == SenderRecords && err == nil && d.Slots.Holds(c.Slots)
	case c.Kind == feed.Drop:
		return d.Sender == SenderBins && len(c.Key) <= math.MaxUint8 && d.Slots.Holds(c.Slots)
	case d.Sender == SenderBins:
		return len(c.Key) == binsKeyLen && d.Slots.Owns(c.Key) && !bytes.HasPrefix(c.Key, key.StoredEnd)
	}
	return wellFormed(c.Key) && d.Slots.Owns(c.Key)
}

// Size implements Write.
func (d *Duplicate) Size() int {
	return 2 + 8 + 4 + 4 + 2*blockLen + len(d.Copied.From) + len(d.Copied.To) + 8 + 8 + d.Track.size() + len(d.Page)
}

// AppendTo implements Write.
func (d *Duplicate) AppendTo(dst []byte) []byte {
	sender := byte(d.Sender)
	if d.Track.On {
		sender |= duplicateTracked
	}
	if d.Track.Receipts {
		sender |= duplicateReceipts
	}
	if d.Track.Closed {
		sender |= duplicateClosed
	}
	dst = binary.BigEndian.AppendUint64(append(dst, byte(KindDuplicate), sender), d.Table)
	dst = appendSlots(dst, d.Slots)
	dst = appendBlock(appendBlock(dst, d.Copied.From), d.Copied.To)
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, d.Copied.BeganMS), d.Copied.Known)
	return append(d.Track.appendTo(dst), d.Page...)
}

func (f *fields) duplicate() Duplicate {
	sender := f.Byte()
	d := Duplicate{
		Sender: Sender(sender &^ (duplicateTracked | duplicateReceipts | duplicateClosed)), Table: f.u64(), Slots: f.slots(),
		Copied: Copied{From: f.block(), To: f.block(), BeganMS: f.u64(), Known: f.u64()},
	}
	if sender&duplicateTracked != 0 {
		d.Track = f.track()
	}
	d.Track.Receipts, d.Track.Closed = sender&duplicateReceipts != 0, sender&duplicateClosed != 0
	d.Page = f.Rest()
	return d
}

// WipeRuleOf returns the rule of a wipe in the feed, as a consumer is to apply it. One from another cluster spares what
// was written after its time there.
func WipeRuleOf(c *feed.Change) (WipeRule, error) {
	rule, err := DecodeWipeRule(c.Key)
	if c.Origin.Table != 0 && (rule.BeforeMS == 0 || c.TimeMS < rule.BeforeMS) {
		rule.BeforeMS = c.TimeMS
	}
	return rule, err
}
