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

// UnmarkedNote returns the name under which a shard stores kv.Track.UnmarkedMS for the given slots of a source
// table. That value is a timestamp. Changes that were duplicated up to that time may lack the marks that
// identify their transactions.
func UnmarkedNote(sender uint64, s key.Slots) []byte { return progressNote(unmarkedNote, sender, s) }

// DividedNote is like UnmarkedNote, but names a note for a single page of changes that is delivered in several
// pieces. The note exists until the whole page has arrived. Readers treat both kinds of note alike. The name
// contains a hash of the page, whose top bit is set so that the name cannot collide with a result of
// UnmarkedNote.
func DividedNote(sender uint64, page []byte) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64([]byte{unmarkedNote}, sender), xxhash.Sum64(page)|1<<63)
}

// SettledNote returns the name under which a shard stores kv.Track.SettledMS for the given slots of a source
// table. That value is called the settled time. If a transaction locked a record in those slots before the
// settled time, the receiving shard has applied the resulting change.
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

// partly is a special value for the note that MarkNote names. It means that the source table has applied a
// transaction's changes to a hash key, but only some of those changes have arrived.
const partly = 1

// Partly returns a copy of a feed.RolledForward mark, flagged to show that some of the changes that belong to
// the mark are still missing. The sender of a duplication uses the flagged mark until it has sent all of those
// changes.
func Partly(mark feed.Txn) feed.Txn {
	mark.Records = partly
	return mark
}

// NoteKey derives two values from the stored key of a transaction mark, in a table of the records model. The
// first result must be passed to MarkNote instead of the stored key. The second result is the hash key, which is
// stored in the note's value after the number. The stored key must be well formed.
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
