package feed

import (
	"encoding/binary"
	"errors"

	"github.com/arionkv/arion/kv/object"
)

// Marks are feed items that record the steps of multi-record transactions, so that a restore can determine
// which transactions are complete. Shards write them from release level 1 onwards. Readers at level 0 reject
// a batch that contains marks, so a shard strips them unless the reader requests them.
//
//	┌──────────┬─────────────┬─────────┬───────────┬─────────────────┬────────────────┐
//	│ flags u8 │ key, string │ step u8 │ id u64 BE │ deadline u32 BE │ records u32 BE │
//	└──────────┴─────────────┴─────────┴───────────┴─────────────────┴────────────────┘

// Step is the transaction step that a mark records. The values are stored on disk and must not change.
type Step uint8

// The values of Step.
const (
	// Locked means that the transaction has locked the record.
	Locked Step = iota + 1
	// RolledForward means that the transaction's write to the record has taken effect. Its changes follow, up
	// to the next mark or the end of the atomic write. In a table of the records model, the mark's key
	// represents the whole hash key.
	RolledForward
	// RolledBack means that the transaction has released the lock without writing.
	RolledBack
	// Committed means that the transaction has committed. The mark's key is the key of the transaction's
	// monitor.
	Committed
)

// Txn identifies the transaction and the step that a change or a mark belongs to. It is zero for a change
// outside a transaction.
type Txn struct {
	ID   uint64
	Step Step
	// Deadline is the last second, counted from key.EpochUnix, in which any shard will grant the transaction a
	// lock or commit it.
	Deadline uint32
	// Records is the number of records that a committed transaction may have locked. See also txn.Partly.
	Records uint32
}

const markLen = 1 + 8 + 4 + 4

// Mark adds a transaction mark to the batch. The mark records one step of a transaction, such as a lock or a
// commit. The key identifies the affected record or, for a commit, the transaction's monitor (its commit
// record).
func (w *Writer) Mark(key []byte, t Txn) {
	w.change(Mark, key, false)
	w.buf = binary.BigEndian.AppendUint64(append(w.buf, byte(t.Step)), t.ID)
	w.buf = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(w.buf, t.Deadline), t.Records)
}

func (c *Change) readMark(b []byte) (rest []byte, ok bool) {
	if len(b) < markLen {
		return nil, false
	}
	be := binary.BigEndian
	c.Txn = Txn{Step: Step(b[0]), ID: be.Uint64(b[1:]), Deadline: be.Uint32(b[9:]), Records: be.Uint32(b[13:])}
	return b[markLen:], Locked <= c.Txn.Step && c.Txn.Step <= Committed
}

// Marks calls visit for each mark in a batch. It returns the same errors as Read.
func Marks(batch []byte, visit func(key []byte, t Txn) error) error {
	return readItems(batch, true, func(c *Change) error {
		if c.Kind != Mark {
			return nil
		}
		return visit(c.Key, c.Txn)
	})
}

var errFound = errors.New("found")

// HasMarks reports whether a batch contains a transaction mark. The search stops at the first malformed change.
func HasMarks(batch []byte) bool {
	return errors.Is(Marks(batch, func([]byte, Txn) error { return errFound }), errFound)
}

// Unmarked returns a batch without its marks, receipts and exact expiries. It returns batch itself if there
// are none, and nil if nothing else remains. Errors wrap ErrMalformed.
func Unmarked(batch []byte) ([]byte, error) {
	beyondPlain := func(c *Change) error {
		if c.Kind.aboutTransaction() || c.Exact != (object.Expiry{}) {
			return errFound
		}
		return nil
	}
	if !errors.Is(readItems(batch, true, beyondPlain), errFound) {
		return batch, nil
	}
	return FilterBatch(batch, func(c *Change) bool {
		c.Txn, c.Exact = Txn{}, object.Expiry{}
		return true
	})
}
