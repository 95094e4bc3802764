package aerospike

import (
	"encoding/binary"
	"slices"
	"time"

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

// updateMemcachedAdd turns the increment of Aerospike's gateway for memcached into the write of an expression, and
// reports whether it has. The increment has 16 bytes, of which only the first eight count. It needs an integer in the
// bin, reads that without a sign, and stops a decrement at 0.
func updateMemcachedAdd(op *bins.Op) bool {
	if op.Code != bins.OpAdd || op.Particle != bins.ParticleInteger || len(op.Value) != 16 {
		return false
	}
	const (
		fixedList, fixedText, signed64            = 0x90, 0xa0, 0xd3   // of MessagePack
		less, add, greatest, binValue, conditions = 5, 20, 51, 81, 123 // of expressions
		integerType                               = 2
	)
	list := func(items ...[]byte) []byte {
		return append([]byte{fixedList + byte(len(items))}, slices.Concat(items...)...)
	}
	zero := []byte{0}
	old := list([]byte{binValue}, []byte{integerType}, append([]byte{fixedText + byte(len(op.Name))}, op.Name...))
	result := list([]byte{add}, old, append([]byte{signed64}, op.Value[:8]...))
	if int8(op.Value[0]) < 0 { // what is negative with a sign is too large to reach 0 without one
		result = list([]byte{conditions}, list([]byte{less}, old, zero), result, list([]byte{greatest}, result, zero))
	}
	op.Code, op.Particle, op.Value = bins.OpExpWrite, bins.ParticleBytes, list(result, zero)
	return true
}

// deleteInAnySet repeats the deletes that were refused because they name no set, with the set that a read finds.
// A record's set is part of its digest, so it cannot change in between. A delete is not repeated after a later
// command on its record, nor in a transaction.
func (s *session) deleteInAnySet(commands []*command, timeout time.Duration) {
	if !slices.ContainsFunc(commands, (*command).lacksSet) {
		return
	}
	var deletes, reads []*command
	later := map[[2]string]bool{}
	for _, c := range slices.Backward(commands) {
		record := [2]string{string(c.request.Fields.Get(aerospike.FieldNamespace)), string(c.digest)}
		if c.lacksSet() && !later[record] {
			read := s.front.newCommand(s)
			defer s.front.release(read)
			read.request = aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins}
			read.request.Fields, _ = c.request.Fields.Without(aerospike.FieldUserKey)
			if code := read.read(c.digest, nil); code != aerospike.OK {
				read.refuse(code)
			}
			read.copyTo = &kv.Record{}
			deletes, reads = append(deletes, c), append(reads, read)
		}
		later[record] = true
	}
	s.run(reads, time.Now(), timeout)
	var again []*command
	for i, c := range deletes {
		stored, _ := row.Decode(reads[i].copyTo.Value) // the read has reported a damaged one
		switch code := reads[i].result(); {
		case code == aerospike.Timeout:
			c.refuse(aerospike.Overload) // nothing is deleted, so nobody need be in doubt
		case code != aerospike.OK:
			c.refuse(code)
		case len(stored.Set) > 0:
			c.set, c.write.Set, c.answer = stored.Set, stored.Set, c.answer[:0]
			again = append(again, c)
		}
	}
	s.run(again, time.Now(), timeout)
}

// lacksSet reports whether a delete may have been refused because it names no set.
func (c *command) lacksSet() bool {
	return c.write.Mode&kv.RemoveRecord != 0 && len(c.set) == 0 && c.txn == nil && c.result() == aerospike.Parameter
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
