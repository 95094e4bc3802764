package shard

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// SettledBefore returns nowMS, or the time of the shard's oldest lock if that is earlier.
func (p *Shard) SettledBefore(nowMS uint64) (uint64, error) {
	err := p.eachTxnRow(apply.LockRow, func(_, value []byte, h record.Header) error {
		l, err := txn.DecodeLock(value)
		// The deadline counts if the shard's clock is ahead.
		nowMS = min(nowMS, h.WriteTimeMS, (uint64(l.Deadline)+key.EpochUnix)*1000)
		return err
	})
	return nowMS, err
}

// Notes reads the notes of duplications with names in [from, to), as a page of puts. next is the name
// to go on with, or empty at the end.
func (p *Shard) Notes(from, to []byte, maxBytes int) (page, next []byte, err error) {
	if bytes.Compare(from, to) >= 0 {
		return nil, nil, nil
	}
	h, err := p.Acquire()
	if err != nil {
		return nil, nil, kv.ErrUnknown
	}
	defer h.Release()
	prefix, now := len(apply.NoteRow.Key(nil)), p.NowSec()
	within := engine.IterOptions{Lower: apply.NoteRow.Key(from), Upper: apply.NoteRow.Key(to), Label: "transactions"}
	err = scanRecords(h, within, func(k, value []byte, stored record.Header) error {
		if c := (feed.Change{Kind: feed.Put, Key: k[prefix:], Value: value}); !stored.ExpiredAt(now) {
			page = c.AppendTo(page, stored.Index)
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
