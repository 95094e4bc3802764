package txn

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// A shard that receives duplicated changes stores notes about the sender's transactions. Each note has a name
// and a numeric value. Integers are big-endian, and times are on the sender's clock. The names and values
// are:
//
//	'a' │ sender u64 │ slots, 2 × u32                              Supply
//	'b' │ sender u64 │ slots, 2 × u32                              kv.Track.UnmarkedMS
//	'b' │ sender u64 │ hash of a page u64, top bit set             kv.Duplicate.LatestMS
//	's' │ sender u64 │ slots, 2 × u32                              kv.Track.SettledMS
//	't' │ deadline u32 │ sender u64 │ id u64 │ step u8 │ stored key   feed.Txn.Records
//
// The first four names are short enough that a compaction cannot mistake their suffix for a stored key.
const (
	supplyNote   = 'a'
	unmarkedNote = 'b'
	settledNote  = 's'
	markNote     = 't'

	progressNameLen = 1 + 8 + 4 + 4
	markNameLen     = 1 + 4 + 8 + 8 + 1 + key.SlotLen + kv.DigestLen
)

// Retention periods of notes, measured from their last write.
const (
	// KeepMarksSec is the retention period of transaction marks.
	KeepMarksSec = 24 * 60 * 60
	// KeepSettledSec is the retention period of a sender's progress. It is shorter than KeepMarksSec, so that
	// the progress never outlives the marks that it depends on.
	KeepSettledSec = KeepMarksSec - 60*60
	// KeepSenderSec is the retention period of an UnmarkedNote. That note is the remaining evidence of a sender
	// that has stopped sending.
	KeepSenderSec = 7 * KeepMarksSec
)

// UnmarkedNote returns the name of the note that holds the time up to which a source table's changes may have
// arrived without transaction marks.
func UnmarkedNote(sender uint64, s key.Slots) []byte { return progressNote(unmarkedNote, sender, s) }

// DividedNote returns the name of a variant of UnmarkedNote for a single page that is delivered in pieces.
// The note exists until the rest of the page has arrived. Readers treat both variants alike. The top bit of
// the hash is set so that the name cannot collide with the name for a slot range.
func DividedNote(sender uint64, page []byte) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64([]byte{unmarkedNote}, sender), xxhash.Sum64(page)|1<<63)
}

// SettledNote returns the name of the note that holds the settled time for the given slots of a source table.
// The changes of all locks taken before that time have been applied here.
func SettledNote(sender uint64, s key.Slots) []byte { return progressNote(settledNote, sender, s) }

func progressNote(kind byte, sender uint64, s key.Slots) []byte {
	be := binary.BigEndian
	return be.AppendUint32(be.AppendUint32(be.AppendUint64([]byte{kind}, sender), s.From), s.To)
}

// MarkNote returns the name of the note for one step of a transaction on a record or a monitor.
func MarkNote(sender uint64, stored []byte, mark feed.Txn) []byte {
	be := binary.BigEndian
	name := be.AppendUint64(be.AppendUint64(marksFrom(mark.Deadline), sender), mark.ID)
	return append(append(name, byte(mark.Step)), stored...)
}

// partly is the value of a MarkNote for a hash key that has been rolled forward, but whose changes have not
// all arrived yet.
const partly = 1

// Partly returns a variant of a feed.RolledForward mark which indicates that some of the mark's changes are
// still missing. A duplication sends this variant until it has sent all of those changes.
func Partly(mark feed.Txn) feed.Txn {
	mark.Records = partly
	return mark
}

// NoteKey converts the stored key of a transaction mark, for a table that uses the records model. The stored key
// must be well formed. The first result is the name to pass to MarkNote in place of the stored key. The second
// result is the hash key, which follows the number in the note's value.
func NoteKey(stored []byte) (name, hashKey []byte) {
	_, hashKey, _, _ = key.DecodeStored(stored)
	name = LockName(hashKey)
	copy(name, stored[:key.SlotLen]) // a commit's mark has a slot but no hash key
	return name, hashKey
}

func marksFrom(deadline uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{markNote}, deadline)
}

// ProgressNotes returns the range of names that contains every UnmarkedNote and SettledNote.
func ProgressNotes() (from, to []byte) { return []byte{unmarkedNote}, []byte{markNote} }
