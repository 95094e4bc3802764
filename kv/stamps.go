package kv

import (
	"encoding/binary"
	"errors"
)

// This file has the stored values of an ordered table; package key has their keys. Log entries are
// short-lived and use fixed widths. These values stay on disk, so most of their numbers are uvarints.

// ErrStamps marks bytes that do not begin with stamps, or are no events.
var ErrStamps = errors.New("malformed stamps of a record")

// AppendTo appends the stamps as they lie in front of a value:
//
//	version │ modifications │ created │ session + 1 │ identity │ indexes │ as many times: index │ key
//
// All are uvarints, texts with their length in front.
func (s *Stamps) AppendTo(dst []byte) []byte {
	for _, n := range [...]uint64{uint64(s.Version), uint64(s.Modifications), s.CreatedMS, uint64(s.Session + 1)} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = appendText(dst, s.Identity)
	dst = binary.AppendUvarint(dst, uint64(len(s.Indexes)))
	for _, x := range s.Indexes {
		dst = appendText(appendText(dst, x.Index), x.Key)
	}
	return dst
}

func appendText(dst, text []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// CutStamps splits what is stored for a record. Stamps and value alias stored.
func CutStamps(stored []byte) (s Stamps, value []byte, err error) {
	f := fieldsOf(stored)
	s.Version = int64(f.Uint())
	s.Modifications = int64(f.Uint())
	s.CreatedMS = f.Uint()
	s.Session = int64(f.Uint()) - 1
	s.Identity = f.Field()
	for n := f.Uint(); n > 0 && f.OK(); n-- {
		s.Indexes = append(s.Indexes, IndexKey{f.Field(), f.Field()})
	}
	if !f.OK() {
		return Stamps{}, nil, ErrStamps
	}
	return s, f.Unread(), nil
}

// AppendStepOutcomes appends what became of the steps of an Update:
//
//	as many times: status u8 │ stamps │ write time │ key │ session
//
// See Stamps.AppendTo for the forms.
func AppendStepOutcomes(dst []byte, steps []StepOutcome) []byte {
	for i := range steps {
		s := &steps[i]
		dst = s.Stamps.AppendTo(append(dst, byte(s.Status)))
		dst = appendText(binary.AppendUvarint(dst, s.WriteTimeMS), s.Key)
		dst = binary.AppendUvarint(dst, uint64(s.Session))
	}
	return dst
}

// CutStepOutcomes decodes what AppendStepOutcomes wrote. The outcomes alias stored.
func CutStepOutcomes(stored []byte) (steps []StepOutcome, err error) {
	for len(stored) > 0 {
		s := StepOutcome{Status: Status(stored[0])}
		if s.Stamps, stored, err = CutStamps(stored[1:]); err != nil {
			return nil, err
		}
		f := fieldsOf(stored)
		s.WriteTimeMS = f.Uint()
		s.Key = f.Field()
		s.Session = int64(f.Uint())
		if !f.OK() {
			return nil, ErrStamps
		}
		steps, stored = append(steps, s), f.Unread()
	}
	return steps, nil
}

// AppendEvent appends an event as changes are stored:
//
//	what u8 │ version │ key │ end
func AppendEvent(dst []byte, e *Event) []byte {
	dst = binary.AppendUvarint(append(dst, byte(e.What)), uint64(e.Version))
	return appendText(appendText(dst, e.Key), e.End)
}

// CutEvent takes an event off stored, which it aliases.
func CutEvent(stored []byte) (e Event, rest []byte, err error) {
	f := fieldsOf(stored)
	e = Event{What: What(f.Byte()), Version: int64(f.Uint()), Key: f.Field(), End: f.Field()}
	if !f.OK() {
		return Event{}, nil, ErrStamps
	}
	return e, f.Unread(), nil
}

// AppendCounters appends the value of a partition's key.RowCounters row: the next number for a
// record version or session id, and the position of the last batch of events.
func AppendCounters(dst []byte, version, position uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, version), position)
}

// Counters decodes what AppendCounters wrote. A new partition has no such row; nil gives zeros.
func Counters(stored []byte) (version, position uint64) {
	if len(stored) < 16 {
		return 0, 0
	}
	return binary.BigEndian.Uint64(stored), binary.BigEndian.Uint64(stored[8:])
}
