package aerospike

import (
	"encoding/binary"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// Aerospike 8.1 still serves forms that only older clients send. They are translated here, so that the log and
// package bins know the present forms alone.

// updateCollectionOp rewrites the older encoding of a list or map operation in place. The present one can be
// written in as many bytes, so the lengths around it stay right.
//
//	older:   0 │ number u8 │ [argument, …], or nothing
//	present: [number, argument, …]
//
// What is malformed stays as it is, and is refused when it is applied.
func updateCollectionOp(op *bins.Op) {
	const fixedList, list16, list32, unsigned8 = 0x90, 0xdc, 0xdd, 0xcc // of MessagePack
	b := op.Value
	if op.Code != bins.OpCDTRead && op.Code != bins.OpCDTModify || len(b) < 2 || b[0] != 0 {
		return
	}
	number, arguments := b[1], b[2:]
	var head []byte
	switch {
	case len(arguments) == 0:
		b[0] = fixedList + 1
		return
	case arguments[0] >= fixedList && arguments[0] < fixedList+15: // no operation has as many
		head = []byte{arguments[0] + 1}
	case arguments[0] == list16 && len(arguments) >= 3:
		head = binary.BigEndian.AppendUint16([]byte{list16}, binary.BigEndian.Uint16(arguments[1:])+1)
	case arguments[0] == list32 && len(arguments) >= 5:
		head = binary.BigEndian.AppendUint32([]byte{list32}, binary.BigEndian.Uint32(arguments[1:])+1)
	default:
		return
	}
	copy(b, append(head, unsigned8, number))
}

// widenInteger gives eight bytes to an integer of one, two or four, which has no sign. It reports whether it has.
func widenInteger(op *bins.Op) bool {
	size := len(op.Value)
	if op.Code != bins.OpWrite && op.Code != bins.OpAdd || op.Particle != bins.ParticleInteger || size != 1 && size != 2 && size != 4 {
		return false
	}
	op.Value = append(make([]byte, 8-size, 8), op.Value...)
	return true
}

// readsOfBinList returns a read for each name in an aerospike.FieldBinList.
//
//	count u8 │ names, each n u8 +
func readsOfBinList(list []byte) (reads []bins.Op, code uint8) {
	if len(list) == 0 {
		return nil, aerospike.Parameter
	}
	for n, rest := list[0], list[1:]; n > 0; n-- {
		if len(rest) == 0 || int(rest[0]) >= len(rest) {
			return nil, aerospike.Parameter
		}
		end := 1 + int(rest[0])
		name := string(rest[1:end])
		if rest = rest[end:]; name == "" || len(name) > maxBinName {
			name = noBin
		}
		reads = append(reads, bins.Op{Code: bins.OpRead, Name: name})
	}
	return reads, aerospike.OK
}

// setToExpect returns the set that a read requires of a record. Older clients leave it out of the rows of a
// batch, which then finds the record in any set that the caller may read.
func (c *command) setToExpect(r *kv.Record) []byte {
	if len(c.set) > 0 {
		return c.set
	}
	stored, _ := row.Decode(r.Value) // the read reports a damaged one
	s, namespace := c.session, c.request.Fields.Get(aerospike.FieldNamespace)
	if len(stored.Set) == 0 || s.front.o.Gate.AllowsSet(s.who, acl.Read, string(namespace), stored.Set) != nil {
		return nil
	}
	return stored.Set
}

// tellDone reports the partitions between two slots as read to their end, if the client waits for that. It would
// otherwise read them again. Present clients say with a flag that they do not wait. Plain programs lack the flag
// too, but unlike the older clients they send no socket timeout.
func (q *query) tellDone(from, to uint32) {
	if m := q.request; m.Info3&aerospike.Info3PartitionDone != 0 || m.Fields.Get(aerospike.FieldSocketTimeout) == nil {
		return
	}
	for p := from / slotsPerPartition; p < to/slotsPerPartition; p++ {
		q.session.reply(&aerospike.Message{Info3: aerospike.Info3PartitionDone, Generation: p})
	}
}
