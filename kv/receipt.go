package kv

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/feed"
)

// ErrCannotTell is returned when a table cannot determine whether a transaction ID has already been used. The
// table was restored or duplicated from a source table, and the transaction may have run in that source table.
// The transaction has not run in this table, and will not be run in it.
var ErrCannotTell = fmt.Errorf(
	"%w: cannot determine whether the transaction with this id was committed, because the table lacks "+
		"recent outcomes of the table from which it is duplicated or was restored; ask again later, or read the records",
	ErrTimeout)

const fingerprintLen = 8

// AppendReceipt appends the value of a receipt: KeyStep.Fingerprint and an encoded Verdict.
func AppendReceipt(dst []byte, fingerprint uint64, verdict []byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, fingerprint), verdict...)
}

// DecodeReceipt decodes the value of a receipt. The returned verdict shares memory with value. Errors wrap
// ErrMalformed.
func DecodeReceipt(value []byte) (fingerprint uint64, v Verdict, err error) {
	if len(value) < fingerprintLen {
		return 0, v, ErrMalformed
	}
	v, err = DecodeVerdict(value[fingerprintLen:])
	return binary.BigEndian.Uint64(value), v, err
}

// EachReceipt calls visit for each receipt in the page. It returns the same errors as Each.
func (d *Duplicate) EachReceipt(visit func(*feed.Change) error) error {
	return feed.EachBatch(d.Page, func(_ uint64, batch []byte) error { return feed.Receipts(batch, visit) })
}

// validReceipts reports whether every receipt in the page is well formed and within Track.Slots. A page may
// only contain receipts if Track.Receipts is set.
func (d *Duplicate) validReceipts() bool {
	t := &d.Track
	if t.Closed && !t.Receipts || t.Receipts && (!t.On || d.Sender != SenderRecords || !t.Slots.Valid() || !d.Slots.Holds(t.Slots)) {
		return false
	}
	return d.EachReceipt(func(c *feed.Change) error {
		if !t.Receipts || len(c.Key) != txnKeyLen || !t.Slots.Owns(c.Key) {
			return errNotDuplicated
		}
		_, _, err := DecodeReceipt(c.Value)
		return err
	}) == nil
}
