package gate

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// operands are what a request names: a write, a key or a query. The others are nil or empty, as all
// are before the request is decoded. They alias the front's buffers.
type operands struct {
	write kv.Write
	key   []byte   // of a get, as it is stored
	query kv.Query // kept in case it is run again, after a split
}

// eachKey calls f with the keys of a request as people know them, for hot keys and the logs: hash
// keys, the digests of a table of bins, or the keys of an ordered table. Scans, wipes and sessions
// have none. f must not keep the bytes.
func (o *operands) eachKey(m setting.Model, f func([]byte)) {
	if m == setting.ModelOrdered {
		o.eachOrderedKey(f)
		return
	}
	named := func(hashKey []byte) {
		if len(hashKey) > 0 {
			f(hashKey)
		}
	}
	stored := func(k []byte) {
		hashKey, _, _ := m.SplitKey(k) // reads refuse what is no key
		named(hashKey)
	}
	switch q := o.query.(type) {
	case nil:
		if d, ok := o.write.(*kv.Duplicate); ok {
			_ = d.Each(func(_ uint64, c *feed.Change) error { // a malformed page is refused
				if c.Kind == feed.Put || c.Kind == feed.Remove {
					stored(c.Key)
				}
				return nil
			})
		} else if o.write != nil {
			named(kv.HashKeyOf(o.write))
		} else {
			stored(o.key)
		}
	case *kv.TxnGet:
		stored(q.Key)
	case *kv.Range:
		named(q.HashKey)
	case *kv.Lookup:
		if named(q.HashKey); len(q.HashKey)+len(q.Prefix) == 0 { // else the keys are parts of keys
			for _, k := range q.Keys {
				stored(k)
			}
		}
	case *kv.Find:
	default:
		if want := kv.WantOf(q); want != nil {
			named(want.HashKey)
		}
	}
}

// eachOrderedKey undoes the encoding that makes keys sort. The removal of a range is shown by its
// first key, and an append by the beginning that the keys of its sequence share.
func (o *operands) eachOrderedKey(f func([]byte)) {
	var buf []byte
	named := func(ordered []byte) {
		if buf = key.AppendUnordered(buf[:0], ordered); len(buf) > 0 {
			f(buf)
		}
	}
	if ordered, ok := key.RecordOf(o.key); ok {
		named(ordered)
	}
	if u, ok := o.write.(*kv.Update); ok {
		for i := range u.Steps {
			named(u.Steps[i].Key)
		}
	}
	if q, ok := o.query.(*kv.Lookup); ok {
		if rest, ok := key.RecordOf(q.Prefix); ok && len(rest) == 0 {
			for _, k := range q.Keys {
				named(k)
			}
		}
	}
}
