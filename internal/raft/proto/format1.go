package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// A log of format 1 contains records encoded by dragonboat, the raft library of earlier releases. Such
// records remain in a converted log until they are truncated. They are only read, never written.

// The tags of an entry's fields. Fields with a zero value are omitted.
const (
	format1Term    = 0
	format1Index   = 1
	format1Type    = 2 // 3 to 6 describe client sessions, which Arion never used
	format1Command = 7
	format1End     = 0x7f
	format1Wide    = 0x80 // flag in a tag: the number is 8 bytes, big-endian, instead of a varint
)

// The entry types.
const (
	format1Plain    = 0
	format1Change   = 1
	format1Prefixed = 2 // the command is preceded by a byte that specifies its compression
)

// DecodeFormat1Entry decodes an entry of format 1. A membership change is converted to the current encoding;
// any other command aliases data.
func DecodeFormat1Entry(data []byte) (Entry, error) {
	f := fieldsOf(data)
	var numbers [format1Command]uint64
	var cmd []byte
	for f.OK() {
		tag := f.byteUpTo(math.MaxUint8)
		if tag == format1End {
			break
		}
		switch field := tag &^ format1Wide; {
		case tag == format1Command:
			cmd = f.bytes(f.Uint())
		case tag < format1Command:
			numbers[field] = f.Uint()
		case field < format1Command && field != format1Type:
			if b := f.bytes(8); b != nil {
				numbers[field] = binary.BigEndian.Uint64(b)
			}
		default:
			f.Fail(fmt.Sprintf("unknown field %#x", tag))
		}
	}
	e, err := Entry{Index: numbers[format1Index], Term: numbers[format1Term]}, f.Finish()
	if err == nil {
		e.Kind, e.Cmd, err = format1Content(numbers[format1Type], cmd)
	}
	return decoded(e, "entry of format 1", err)
}

func format1Content(entryType uint64, cmd []byte) (EntryKind, []byte, error) {
	switch {
	case entryType == format1Change:
		c, err := decodeFormat1Change(cmd)
		return EntryChange, c.AppendTo(nil), err
	case entryType > format1Prefixed:
		return 0, nil, fmt.Errorf("unknown type %d", entryType)
	case len(cmd) == 0:
		return EntryEmpty, nil, nil
	case entryType == format1Plain:
		return EntryCommand, cmd, nil
	case cmd[0] != 0 || len(cmd) == 1:
		return 0, nil, errors.New("the command is compressed or missing")
	}
	return EntryCommand, cmd[1:], nil
}

func decodeFormat1Change(data []byte) (c Change, err error) {
	err = eachProtobufField(data, func(field protowire.Number, v uint64, b []byte) error {
		switch field {
		case 1:
			c.After = v
		case 2:
			if v > uint64(AddNonVoter) { // the kinds have the same numbers in both formats
				return fmt.Errorf("the membership change has unknown kind %d", v)
			}
			c.Kind = ChangeKind(v)
		case 3:
			c.ReplicaID = v
		case 4:
			c.Target = Target(b)
		case 5:
			c.Founding = v != 0
		}
		return nil
	})
	return c, err
}

// DecodeFormat1Snapshot decodes a snapshot record of format 1.
//
// For an in-memory state machine, the record does not store the index of the last command, so DataIndex is set
// to Index. A locally created record states the type of its state machine, but a record received from another
// replica does not. A received record is attributed to an in-memory state machine if its file size is not zero,
// because the snapshots of shards were streamed and had no file size.
func DecodeFormat1Snapshot(data []byte) (Snapshot, error) {
	const unknownMachine, memoryMachine = 0, 1
	var s Snapshot
	var fileSize, machine uint64
	err := eachProtobufField(data, func(field protowire.Number, v uint64, b []byte) (err error) {
		switch field {
		case 3:
			fileSize = v
		case 4:
			s.Index = v
		case 5:
			s.Term = v
		case 6:
			s.Members, err = decodeFormat1Members(b)
		case 11:
			machine = v
		case 13:
			s.DataIndex = v
		}
		return err
	})
	if machine == memoryMachine || machine == unknownMachine && fileSize > 0 && s.DataIndex == 0 {
		s.DataIndex = s.Index
	}
	return decoded(s, "snapshot record of format 1", err)
}

func decodeFormat1Members(data []byte) (m Members, err error) {
	err = eachProtobufField(data, func(field protowire.Number, v uint64, b []byte) (err error) {
		var id uint64
		var t Target
		if b != nil {
			id, t, err = decodeFormat1Member(b)
		}
		switch field {
		case 1:
			m.Index = v
		case 2:
			m.Voting = withItem(m.Voting, id, t)
		case 3:
			m.Removed = withItem(m.Removed, id, true)
		case 4:
			m.NonVoting = withItem(m.NonVoting, id, t)
		case 5:
			return errors.New("witness members are not supported")
		}
		return err
	})
	return m, err
}

// decodeFormat1Member decodes one entry of a map keyed by replica id.
func decodeFormat1Member(data []byte) (id uint64, t Target, err error) {
	err = eachProtobufField(data, func(field protowire.Number, v uint64, b []byte) error {
		switch field {
		case 1:
			id = v
		case 2:
			t = Target(b)
		}
		return nil
	})
	return id, t, err
}

// DecodeFormat1Bootstrap decodes a bootstrap record of format 1.
func DecodeFormat1Bootstrap(data []byte) (Bootstrap, error) {
	var boot Bootstrap
	err := eachProtobufField(data, func(field protowire.Number, v uint64, b []byte) error {
		switch field {
		case 1:
			id, t, err := decodeFormat1Member(b)
			boot.Members = withItem(boot.Members, id, t)
			return err
		case 2:
			boot.Join = v != 0
		}
		return nil
	})
	return decoded(boot, "bootstrap record of format 1", err)
}

// eachProtobufField calls visit for each field of a protobuf message, with the value as either a number or
// bytes.
func eachProtobufField(data []byte, visit func(field protowire.Number, v uint64, b []byte) error) error {
	for len(data) > 0 {
		field, wireType, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		var v uint64
		var b []byte
		switch wireType {
		case protowire.VarintType:
			v, n = protowire.ConsumeVarint(data)
		case protowire.BytesType:
			b, n = protowire.ConsumeBytes(data)
		default:
			return fmt.Errorf("field %d has unexpected wire type %d", field, wireType)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		if err := visit(field, v, b); err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}
