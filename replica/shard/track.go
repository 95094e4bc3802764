package shard

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// SettledBefore returns a time before which the shard has no unfinished changes. The result is the earliest of
// three times: nowMS, the time of the shard's oldest transaction lock, and the time of the oldest deferred rule
// that still has changes to report (Rule.Owed).
func (p *Shard) SettledBefore(nowMS uint64) (uint64, error) {
	err := p.eachTxnRow(apply.LockRow, func(_, value []byte, h record.Header) error {
		l, err := txn.DecodeLock(value)
		// The lock's deadline may be the earlier time if the shard's clock is ahead.
		nowMS = min(nowMS, h.WriteTimeMS, (uint64(l.Deadline)+key.EpochUnix)*1000)
		return err
	})
	return deferred.Earlier(nowMS, p.machine.rules.Load().OwedSinceMS(p.Slots())), err
}

// Notes returns a page of the duplication notes whose names are in [from, to), encoded as puts. next is the
// name at which to continue, or empty after the last page.
func (p *Shard) Notes(from, to []byte, maxBytes int) (page, next []byte, err error) {
	return p.txnPage(apply.NoteRow, from, to, maxBytes, func(w *feed.Writer, name, value []byte, _ uint32) { w.Put(name, value, 0, false) })
}

// Receipts is like Notes, but returns the receipts in the shard's slots.
func (p *Shard) Receipts(from []byte, maxBytes int) (page, next []byte, err error) {
	lower, upper := p.Slots().Bounds()
	if bytes.Compare(from, lower) > 0 {
		lower = from
	}
	return p.txnPage(apply.ReceiptRow, lower, upper, maxBytes, (*feed.Writer).Receipt)
}

// txnPage returns a page of the unexpired rows of the given kind. Each row becomes one change feed batch, which
// the add callback encodes.
func (p *Shard) txnPage(kind apply.TxnRow, from, to []byte, maxBytes int, add func(w *feed.Writer, name, value []byte, expire uint32)) (page, next []byte, err error) {
	if bytes.Compare(from, to) >= 0 {
		return nil, nil, nil
	}
	h, err := p.Acquire()
	if err != nil {
		return nil, nil, kv.ErrUnknown
	}
	defer h.Release()
	var w feed.Writer
	prefix, now := len(kind.Key(nil)), p.NowSec()
	within := engine.IterOptions{Lower: kind.Key(from), Upper: kind.Key(to), Label: "transactions"}
	err = scanRecords(h, within, func(k, value []byte, stored record.Header) error {
		if !stored.ExpiredAt(now) {
			w.Reset(0)
			add(&w, k[prefix:], value, stored.Expire)
			page = feed.AppendBatch(page, stored.Index, w.Bytes())
		}
		if len(page) < maxBytes {
			return nil
		}
		next = append(bytes.Clone(k[prefix:]), 0)
		return errEnough
	})
	p.NoteDamage(err)
	return page, next, err
}
