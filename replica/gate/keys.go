package gate

import (
	"github.com/arionkv/arion/kv"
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

// visit shows v the keys and the reach of a request.
func (o *operands) visit(v kv.Visitor) {
	switch {
	case o.query != nil:
		o.query.Visit(v)
	case o.write != nil:
		o.write.Visit(v)
	default:
		v.Key(kv.AsStored, o.key)
	}
}

// plainKey returns a key as people know it, for hot keys and the logs: a hash key, the digest in a table of
// bins, or the key in an ordered table. It is empty if k is none of these. It aliases k, or *buf, which it reuses.
func plainKey(m setting.Model, form kv.KeyForm, k []byte, buf *[]byte) []byte {
	ordered := m == setting.ModelOrdered
	switch {
	case !ordered && form == kv.AsHashKey:
		return k
	case !ordered && form == kv.AsStored:
		hashKey, _, _ := m.SplitKey(k) // reads refuse what is no key
		return hashKey
	case !ordered || form == kv.AsHashKey:
		return nil
	case form == kv.AsStored:
		var isRecord bool
		if k, isRecord = key.RecordOf(k); !isRecord {
			return nil
		}
	}
	*buf = key.AppendUnordered((*buf)[:0], k)
	return *buf
}

// eachKey calls f with the plain keys of a request. Scans, wipes and sessions have none. The removal of a range is
// shown by its first key, and an append by the beginning that the keys of its sequence share. f must not keep the bytes.
func (o *operands) eachKey(m setting.Model, f func([]byte)) { o.visit(&keyLister{model: m, each: f}) }

// keyLister is the kv.Visitor of eachKey.
type keyLister struct {
	model setting.Model
	each  func([]byte)
	buf   []byte
}

func (l *keyLister) Key(form kv.KeyForm, k []byte) {
	if k = plainKey(l.model, form, k, &l.buf); len(k) > 0 {
		l.each(k)
	}
}

func (*keyLister) Reach(kv.Reach) {}

// keyObserver is a Pass as the kv.Visitor that shows its keys to a sketch. Unlike eachKey, it needs no allocation.
type keyObserver Pass

func (p *keyObserver) Key(form kv.KeyForm, k []byte) {
	if k = plainKey(p.Model, form, k, &p.buf); len(k) > 0 {
		sketchOf(p.replica.Load, p.Op.Write()).Observe(k, p.begin.Unix())
	}
}

func (*keyObserver) Reach(kv.Reach) {}
