package feed

import "errors"

// Receipt is a feed item that holds the outcome of a transaction with an ID, not a change. It has the same
// layout as a put: Key is a slot followed by the digest of the ID, and Value is the outcome (see
// kv.DecodeReceipt). Read skips receipts, and only archives and duplications receive them. Shards write
// receipts from release level 8 onwards.
const Receipt Kind = 9

// aboutTransaction reports whether k is a mark or a receipt, which most readers skip.
func (k Kind) aboutTransaction() bool { return k == Mark || k == Receipt }

// Receipt adds a receipt that is retained until expire, in seconds since key.EpochUnix.
func (w *Writer) Receipt(name, value []byte, expire uint32) {
	w.change(Receipt, name, false)
	w.expiringValue(value, expire)
}

// Vouch sets a flag on the most recently added item, which must be the mark of a transaction's commit. The flag
// tells readers that the transaction's receipt (its stored outcome) is in this batch, if the transaction has
// one.
func (w *Writer) Vouch() { w.Existed(w.last) }

// Receipts calls visit for each receipt in a batch. It returns the same errors as Read.
func Receipts(batch []byte, visit func(*Change) error) error {
	return readItems(batch, true, func(c *Change) error {
		if c.Kind != Receipt {
			return nil
		}
		return visit(c)
	})
}

// MayLackReceipts reports whether a batch contains a commit that was written before shards started to add
// receipts to their feeds.
func MayLackReceipts(batch []byte) bool {
	return errors.Is(readItems(batch, true, func(c *Change) error {
		if c.Kind == Mark && c.Txn.Step == Committed && !c.Existed {
			return errFound
		}
		return nil
	}), errFound)
}
