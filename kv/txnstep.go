package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// DigestLen is the length of a digest, the hash of set and user key by which clients address a
// record in a table of model bins.
const DigestLen = 20

// TxnStep is one step of a transaction over several records of a table of model bins, which may
// lie in any shards. See docs/design/0049-transactions-on-records.md.
//
// A transaction has a monitor, which lists the records that it writes and holds the commit
// decision. Each write locks its record and leaves a provisional version. TxnCommit on the monitor
// is the commit point; it competes with TxnFence, and the monitor's raft log orders the two. The
// records are then rolled forward or back one by one.
type TxnStep struct {
	Do TxnAction
	// Key is the stored key of the record, or of the monitor.
	Key []byte
	// ID names the transaction in TxnOpen and in the steps on records.
	ID uint64
	// Seconds is the timeout for TxnOpen, 0 = default; for a write, the deadline since key.EpochUnix.
	Seconds uint32
	// Seen is the version at which the transaction has read the record that it writes; 0 = not read.
	Seen uint64
	// Write is what TxnWrite and TxnFirstWrite do. It has the same Key.
	Write Operate
	// Digests are the records that TxnOpen and TxnExtend add, one after the other.
	Digests []byte
	// Marked has the step noted in the change feed; see feed.Mark. The gate sets it.
	Marked bool
}

// txnMarked is the bit of the encoded action that stands for Marked.
const txnMarked = 0x80

// TxnAction is what a TxnStep does. The numbers are on disk.
type TxnAction uint8

// The steps on a record, then those on a monitor.
const (
	TxnWrite       TxnAction = iota + 1 // lock the record and change its provisional version
	TxnFirstWrite                       // the same, unless the transaction has the lock already
	TxnRollForward                      // make the provisional version the record, and unlock
	TxnRollBack                         // unlock
	TxnOpen                             // create the monitor
	TxnExtend                           // add records to it
	TxnCommit                           // commit, unless it is too late
	TxnFence                            // abort, unless it is committed
	TxnRetire                           // all records are rolled forward: keep only the decision
	TxnClose                            // the client knows the decision and has rolled all: delete it
)

// Writes reports whether the step has a Write.
func (a TxnAction) Writes() bool { return a == TxnWrite || a == TxnFirstWrite }

// Ends reports whether the step only carries out or forces the decision of a transaction.
func (a TxnAction) Ends() bool {
	return !a.Writes() && a != TxnOpen && a != TxnExtend && a != TxnCommit
}

// OnMonitor reports whether the step is about a monitor rather than a record.
func (a TxnAction) OnMonitor() bool { return a >= TxnOpen }

const txnKeyLen = key.SlotLen + DigestLen

// Valid implements Write.
func (s *TxnStep) Valid() bool {
	switch {
	case s.Do < TxnWrite || s.Do > TxnClose || len(s.Key) != txnKeyLen:
		return false
	case s.Do.Writes():
		return s.Write.Valid() && !s.Write.Durable && string(s.Write.Key) == string(s.Key)
	}
	return len(s.Digests)%DigestLen == 0
}

// Size implements Write.
func (s *TxnStep) Size() int {
	const head = 1 + 1 + txnKeyLen + 8 + 4 + 8
	if s.Do.Writes() {
		return head + s.Write.Size()
	}
	return head + len(s.Digests)
}

// AppendTo implements Write.
//
//	┌────┬───────────┬─────────┬────────┬─────────────┬──────────┬────────────────────────┐
//	│ 19 │ action u8 │ key, 22 │ id u64 │ seconds u32 │ seen u64 │ an operate, or digests │
//	└────┴───────────┴─────────┴────────┴─────────────┴──────────┴────────────────────────┘
func (s *TxnStep) AppendTo(dst []byte) []byte {
	action := byte(s.Do)
	if s.Marked {
		action |= txnMarked
	}
	dst = append(append(dst, byte(KindTxnStep), action), s.Key...)
	dst = binary.BigEndian.AppendUint64(dst, s.ID)
	dst = binary.BigEndian.AppendUint32(dst, s.Seconds)
	dst = binary.BigEndian.AppendUint64(dst, s.Seen)
	if s.Do.Writes() {
		return s.Write.AppendTo(dst)
	}
	return append(dst, s.Digests...)
}

// txnStep reads a TxnStep behind its kind. An embedded Operate has its full encoding, kind included.
func (f *fields) txnStep() (s TxnStep, valid bool) {
	action := f.Byte()
	s = TxnStep{
		Do: TxnAction(action &^ txnMarked), Marked: action&txnMarked != 0, Key: f.Bytes(txnKeyLen),
		ID: f.u64(), Seconds: f.u32(), Seen: f.u64(),
	}
	if !s.Do.Writes() {
		s.Digests = f.Rest()
		return s, s.Valid()
	}
	s.Write, valid = f.operateOf(Kind(f.Byte()))
	return s, valid && s.Valid()
}

// TxnGet is a Query for one record as a transaction sees it. The answer is put into it; the status of
// the Rows is OK or NotFound.
type TxnGet struct {
	Key []byte // as stored
	ID  uint64 // 0 = a transaction that has no lock on the record

	Record Record // owns its value
	// Version is what the transaction has to verify; 0 if it sees its own write.
	Version uint64
	// Blocked says that another transaction has the lock.
	Blocked bool
	// NowSec is the time by which expiry was judged, since key.EpochUnix.
	NowSec uint32
}

func (*TxnGet) query() {}
