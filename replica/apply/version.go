package apply

import (
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// The writes of an entry share a version, since readers see only the last of each record. A Txn sees
// what lies between, and its client may go on by that version with kv.IfVersion. A later write of the
// same hash key therefore gets the next version.

// toldSlots is the set of slots for which a Txn may have revealed the current version. Slots are
// folded into 1024 bits. A false positive only uses up a version, and does so on all replicas
// alike.
type toldSlots struct {
	some bool
	bits [16]uint64
}

func (t *toldSlots) add(slot uint16) {
	t.some = true
	t.bits[int(slot/64)%len(t.bits)] |= 1 << (slot % 64)
}

func (t *toldSlots) has(slot uint16) bool {
	return t.bits[int(slot/64)%len(t.bits)]&(1<<(slot%64)) != 0
}

// outdatesTold reports whether w may change a record whose version was told. A write without a hash key of
// its own, such as a Duplicate, may change any.
func (o *op) outdatesTold(w kv.Write) bool {
	if s, ok := w.(*kv.KeyStep); ok {
		return slices.ContainsFunc(s.Parts, func(p kv.Part) bool { return o.told.has(p.Slot()) })
	}
	hashKey := kv.HashKeyOf(w)
	return len(hashKey) == 0 || o.told.has(key.SlotOf(key.Hash(hashKey, nil)))
}

// nextVersion gives the rest of the entry a version of its own, with its own row of changes.
//
// A version is State.Base plus the raft index. Raising Base shifts the versions of all later
// entries too, so none is used twice.
func (o *op) nextVersion() error {
	if err := o.endChanges(); err != nil {
		return err
	}
	o.state.Base++
	o.version++
	o.told, o.restamp = toldSlots{}, false
	o.beginChanges()
	return nil
}
