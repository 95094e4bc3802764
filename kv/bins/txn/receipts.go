package txn

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// Supply describes whether a shard has received the recent transaction receipts of a source table. It is the
// value of a SupplyNote, so the numbers are stored on disk and must not change.
type Supply uint64

// The values of Supply.
const (
	// SupplyEnded means that the source table no longer accepts writes, and that all its receipts have arrived.
	SupplyEnded Supply = iota
	// SupplyRuns means that the receipts have arrived up to the time in the source table's SettledNote.
	SupplyRuns
	// SupplyMissing means that the source table's transactions arrived without their receipts.
	SupplyMissing
)

// SupplyNote returns the name under which a shard stores the Supply value for the given slots of a source table.
// The sender argument identifies the source table. It is 0 for the table from which this table was restored.
func SupplyNote(sender uint64, s key.Slots) []byte { return progressNote(supplyNote, sender, s) }

// Supplies determines whether a shard has all transaction receipts for a slot. Pass every live note in the
// range SupplyNotes to Take, and then call Complete.
type Supplies struct {
	Slot    uint16
	senders map[uint64]supplier
}

type supplier struct {
	supply             Supply
	version, settledMS uint64
}

// SupplyNotes returns the range of note names that Supplies needs.
func SupplyNotes() (from, to []byte) { return []byte{supplyNote}, []byte{markNote} }

// Take processes one stored note, given its name, value and version. After a shard split, several notes from the
// same source table may cover s.Slot. In that case the newest note is used.
func (s *Supplies) Take(name, value []byte, version uint64) error {
	if len(name) != progressNameLen || len(value) != 8 {
		return ErrMalformed
	}
	be := binary.BigEndian
	id, slots := be.Uint64(name[1:]), key.Slots{From: be.Uint32(name[9:]), To: be.Uint32(name[13:])}
	sender := s.senders[id]
	switch {
	case !slots.Has(s.Slot):
	case name[0] == settledNote:
		sender.settledMS = max(sender.settledMS, be.Uint64(value))
	case name[0] == supplyNote && version >= sender.version:
		sender.supply, sender.version = Supply(be.Uint64(value)), version
	}
	if s.senders == nil {
		s.senders = map[uint64]supplier{}
	}
	s.senders[id] = sender
	return nil
}

// Complete reports whether all receipts that were created before beforeMS are known to have arrived.
func (s *Supplies) Complete(beforeMS uint64) bool {
	for _, sender := range s.senders {
		if sender.supply == SupplyMissing || sender.supply == SupplyRuns && sender.settledMS < beforeMS {
			return false
		}
	}
	return true
}
