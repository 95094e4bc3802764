package txn

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// A shard that receives a duplication keeps notes of the sender's transactions. Each has a name and a
// number, its value. Integers are big-endian, and times are those of the sender.
//
//	'a' │ sender u64 │ slots, 2 × u32                              Supply
//	'b' │ sender u64 │ slots, 2 × u32                              kv.Track.UnmarkedMS
//	'b' │ sender u64 │ hash of a page u64, top bit set             kv.Duplicate.LatestMS
//	's' │ sender u64 │ slots, 2 × u32                              kv.Track.SettledMS
//	't' │ deadline u32 │ sender u64 │ id u64 │ step u8 │ stored key   feed.Txn.Records
//
// The first four are too short for a compaction to take their end for a stored key.
const (
	supplyNote   = 'a'
	unmarkedNote = 'b'
	settledNote  = 's'
	markNote     = 't'

	progressNameLen = 1 + 8 + 4 + 4
	markNameLen     = 1 + 4 + 8 + 8 + 1 + key.SlotLen + kv.DigestLen
)

// How long notes are kept after they were last written.
const (
	// KeepMarksSec applies to the marks of transactions.
	KeepMarksSec = 24 * 60 * 60
	// KeepSettledSec is shorter, so that a sender's progress never outlives the marks that it needs.
	KeepSettledSec = KeepMarksSec - 60*60
	// KeepSenderSec applies to UnmarkedNote, by which a silent sender is still known to have existed.
	KeepSenderSec = 7 * KeepMarksSec
)

// UnmarkedNote names the time up to which changes of a table may have come without their marks.
func UnmarkedNote(sender uint64, s key.Slots) []byte { return progressNote(unmarkedNote, sender, s) }

// DividedNote is an UnmarkedNote that concerns one page, and lasts until the rest of that page has arrived. Readers do
// not tell the two apart. The top bit keeps its name from being the name of any slots.
func DividedNote(sender uint64, page []byte) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64([]byte{unmarkedNote}, sender), xxhash.Sum64(page)|1<<63)
}

// SettledNote names the time before which all locks in some slots of a table have had their effect here.
func SettledNote(sender uint64, s key.Slots) []byte { return progressNote(settledNote, sender, s) }

func progressNote(kind byte, sender uint64, s key.Slots) []byte {
	be := binary.BigEndian
	return be.AppendUint32(be.AppendUint32(be.AppendUint64([]byte{kind}, sender), s.From), s.To)
}

// MarkNote names a step of a transaction on a record or monitor.
func MarkNote(sender uint64, stored []byte, mark feed.Txn) []byte {
	be := binary.BigEndian
	name := be.AppendUint64(be.AppendUint64(marksFrom(mark.Deadline), sender), mark.ID)
	return append(append(name, byte(mark.Step)), stored...)
}

// partly is the value of the MarkNote of a hash key that is rolled forward, while some of its changes have yet to arrive.
const partly = 1

// Partly returns the mark that a duplication sends in place of a feed.RolledForward until all its changes are sent.
func Partly(mark feed.Txn) feed.Txn {
	mark.Records = partly
	return mark
}

// NoteKey returns what takes the place of a stored key in the MarkNote of a table of model records, and the hash key,
// which follows the number in the note's value. stored is the key of the mark, and must be well formed.
func NoteKey(stored []byte) (name, hashKey []byte) {
	_, hashKey, _, _ = key.DecodeStored(stored)
	name = LockName(hashKey)
	copy(name, stored[:key.SlotLen]) // the mark of a commit has a slot and no hash key
	return name, hashKey
}

func marksFrom(deadline uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{markNote}, deadline)
}

// ProgressNotes enclose the names of the notes of unmarked and settled times.
func ProgressNotes() (from, to []byte) { return []byte{unmarkedNote}, []byte{markNote} }
