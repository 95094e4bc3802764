package read

import (
	"bytes"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv/object"
)

// draft is an object.Store that keeps its changes in memory, in front of the stored records. Rehearsals run on it.
type draft struct {
	stored  object.Source
	changes *btree.BTreeG[change]
	cleared bool    // all stored fields are deleted
	keyMS   *uint64 // the expiry of the hash key in its stored fields, if it has changed
	nowMS   uint64
}

type change struct {
	name    []byte
	record  object.Record
	deleted bool
}

func newDraft(stored object.Source, nowMS uint64) *draft {
	const degree = 16
	return &draft{stored: stored, nowMS: nowMS, changes: btree.NewG(degree, func(a, b change) bool { return bytes.Compare(a.name, b.name) < 0 })}
}

func (d *draft) hides(name []byte) bool { return d.cleared && len(name) > 0 }

func (d *draft) Get(name []byte) (object.Record, bool, error) {
	if c, changed := d.changes.Get(change{name: name}); changed || d.hides(name) {
		return c.record, changed && !c.deleted, nil
	}
	r, found, err := d.stored.Get(name)
	return d.withKeyExpiry(name, r), found, err
}

// withKeyExpiry returns a record as the last ExpireFields leaves it.
func (d *draft) withKeyExpiry(name []byte, r object.Record) object.Record {
	if d.keyMS != nil && len(name) > 0 && !r.Over(d.nowMS) {
		r.KeyMS = *d.keyMS
	}
	return r
}

func (*draft) Fetch(object.List) error { return nil }

// firstChange returns the change with the lowest name from one on.
func (d *draft) firstChange(from []byte) (first change, found bool) {
	d.changes.AscendGreaterOrEqual(change{name: from}, func(c change) bool {
		first, found = c, true
		return false
	})
	return first, found
}

func (d *draft) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	next, pending := d.firstChange(from)
	more := true
	visitChange := func() {
		more = next.deleted || visit(next.name, next.record)
		next, pending = d.firstChange(append(bytes.Clone(next.name), 0))
	}
	err := d.stored.Walk(from, values, func(name []byte, r object.Record) bool {
		if d.hides(name) {
			return false
		}
		replaced := false
		for more && pending && bytes.Compare(next.name, name) <= 0 {
			replaced = bytes.Equal(next.name, name)
			visitChange()
		}
		more = more && (replaced || visit(name, d.withKeyExpiry(name, r)))
		return more
	})
	for err == nil && more && pending {
		visitChange()
	}
	return err
}

func (d *draft) Put(name, value []byte, e object.Expiry) {
	d.changes.ReplaceOrInsert(change{name: bytes.Clone(name), record: object.Record{Value: value, Expiry: e}})
}

func (d *draft) Delete(name []byte) {
	d.changes.ReplaceOrInsert(change{name: bytes.Clone(name), deleted: true})
}

func (*draft) Fieldless() bool { return false }

func (*draft) EagerLimit(bool) int { return 1 }

func (d *draft) DeleteFields() error {
	str, changed := d.changes.Get(change{})
	if d.changes.Clear(false); changed {
		d.changes.ReplaceOrInsert(str)
	}
	d.cleared = true
	return nil
}

func (d *draft) ExpireFields(keyMS uint64) error {
	d.keyMS = &keyMS
	d.changes.Clone().Ascend(func(c change) bool {
		c.record = d.withKeyExpiry(c.name, c.record)
		d.changes.ReplaceOrInsert(c)
		return true
	})
	return nil
}
