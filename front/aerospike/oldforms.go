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

// Aerospike 8.1 still accepts some legacy request formats that only older clients send. This file translates
// them, so that the raft log and package bins only have to support the current formats.

// updateCollectionOp converts a list or map operation from the legacy encoding to the current one, in place.
// The result has the same size, so the enclosing length fields remain valid.
//
//	older:   0 │ number u8 │ [argument, …], or nothing
//	present: [number, argument, …]
//
// A malformed operation is left unchanged, and is rejected when it is applied.
func updateCollectionOp(op *bins.Op) {
	const fixedList, list16, list32, unsigned8 = 0x90, 0xdc, 0xdd, 0xcc // MessagePack type bytes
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
	case arguments[0] >= fixedList && arguments[0] < fixedList+15: // no operation takes 15 arguments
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

// widenInteger extends an unsigned integer operand of one, two or four bytes to eight bytes. It reports
// whether it changed op.
func widenInteger(op *bins.Op) bool {
	size := len(op.Value)
	if op.Code != bins.OpWrite && op.Code != bins.OpAdd || op.Particle != bins.ParticleInteger || size != 1 && size != 2 && size != 4 {
		return false
	}
	op.Value = append(make([]byte, 8-size, 8), op.Value...)
	return true
}

// updateMemcachedAdd converts an increment from Aerospike's memcached gateway to an expression write, and
// reports whether it changed op. The operand of such an increment has 16 bytes, of which only the first eight
// are used. The bin must already contain an integer. That integer is treated as unsigned, and a decrement
// stops at 0.
func updateMemcachedAdd(op *bins.Op) bool {
	if op.Code != bins.OpAdd || op.Particle != bins.ParticleInteger || len(op.Value) != 16 {
		return false
	}
	const (
		fixedList, fixedText, signed64            = 0x90, 0xa0, 0xd3   // MessagePack type bytes
		less, add, greatest, binValue, conditions = 5, 20, 51, 81, 123 // expression opcodes
		integerType                               = 2
	)
	list := func(items ...[]byte) []byte {
		return append([]byte{fixedList + byte(len(items))}, slices.Concat(items...)...)
	}
	zero := []byte{0}
	old := list([]byte{binValue}, []byte{integerType}, append([]byte{fixedText + byte(len(op.Name))}, op.Name...))
	result := list([]byte{add}, old, append([]byte{signed64}, op.Value[:8]...))
	if int8(op.Value[0]) < 0 { // a negative stored value is a huge unsigned one, which cannot drop to 0
		result = list([]byte{conditions}, list([]byte{less}, old, zero), result, list([]byte{greatest}, result, zero))
	}
	op.Code, op.Particle, op.Value = bins.OpExpWrite, bins.ParticleBytes, list(result, zero)
	return true
}

// deleteInAnySet retries the deletes that were rejected because they did not specify a set. It reads each
// record to find its set, and then deletes the record from that set. The set cannot change between the two
// steps, because it is part of the record's digest. A delete is not retried if it is part of a transaction,
// or if a later command uses the same record.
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
		stored, _ := row.Decode(reads[i].copyTo.Value) // the read's result already reports a corrupt record
		switch code := reads[i].result(); {
		case code == aerospike.Timeout:
			c.refuse(aerospike.Overload) // nothing was deleted, so avoid a code that means an unknown outcome
		case code != aerospike.OK:
			c.refuse(code)
		case len(stored.Set) > 0:
			c.set, c.write.Set, c.answer = stored.Set, stored.Set, c.answer[:0]
			again = append(again, c)
		}
	}
	s.run(again, time.Now(), timeout)
}

// lacksSet reports whether c is a delete that may have been rejected because it does not specify a set.
func (c *command) lacksSet() bool {
	return c.write.Mode&kv.RemoveRecord != 0 && len(c.set) == 0 && c.txn == nil && c.result() == aerospike.Parameter
}

// readsOfBinList returns a read operation for each bin name in an aerospike.FieldBinList. The field contains
// a one-byte count followed by the names, each prefixed with a one-byte length.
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

// setToExpect returns the name of the Aerospike set that record r must belong to for the read to succeed. Older
// clients omit the set name from the rows of a batch. A read without a set name accepts the record in any set
// that the caller is allowed to read.
func (c *command) setToExpect(r *kv.Record) []byte {
	if len(c.set) > 0 {
		return c.set
	}
	stored, _ := row.Decode(r.Value) // the read itself reports a corrupt record
	s, namespace := c.session, c.request.Fields.Get(aerospike.FieldNamespace)
	if len(stored.Set) == 0 || s.front.o.Gate.AllowsSet(s.who, acl.Read, string(namespace), stored.Set) != nil {
		return nil
	}
	return stored.Set
}

// tellDone reports the partitions in the given range of slots as complete, if the client expects such reports.
// Older clients would otherwise read those partitions again. Current clients set a flag to indicate that they
// do not need the reports. Simple hand-written clients omit the flag, as older clients do, but can be
// recognised because they do not send a socket timeout.
func (q *query) tellDone(from, to uint32) {
	if m := q.request; m.Info3&aerospike.Info3PartitionDone != 0 || m.Fields.Get(aerospike.FieldSocketTimeout) == nil {
		return
	}
	for p := from / slotsPerPartition; p < to/slotsPerPartition; p++ {
		q.session.reply(&aerospike.Message{Info3: aerospike.Info3PartitionDone, Generation: p})
	}
}
