package bins

import "encoding/binary"

// The size of a record, as filters, functions and statistics tell it, is the space that the original
// would take for it on a device. Applications have their thresholds from there.
const (
	sizeOfHeader = 35 + 4 // in front of a record, and behind it
	sizeOfExpiry = 4
	sizeUnit     = 16
)

// Size adds up the size of a record.
type Size struct{ bins, bytes int }

// AddBin counts a bin.
func (s *Size) AddBin(nameLen int, particle byte, data []byte) {
	s.bins++
	s.bytes += 1 + nameLen + 1
	switch {
	case particle == ParticleInteger && len(data) == 8:
		width := 1
		for width < 8 && binary.BigEndian.Uint64(data)>>(8*width) != 0 {
			width *= 2
		}
		s.bytes += 1 + width
	case particle == ParticleFloat || particle == ParticleBool:
		s.bytes += len(data)
	default:
		s.bytes += 4 + len(data)
	}
}

// AddBins counts the stored bins of a record, and reports whether they are well formed.
func (s *Size) AddBins(stored []byte) bool {
	return Each(stored, func(name []byte, particle byte, data []byte) { s.AddBin(len(name), particle, data) })
}

// Total returns the size in bytes, given the lengths of the set's name and of the stored user key. It is 0
// without bins.
func (s *Size) Total(setLen, keyLen int, expires bool) int {
	if s.bins == 0 {
		return 0
	}
	n := sizeOfHeader + uvarintLen(s.bins) + s.bytes
	if expires {
		n += sizeOfExpiry
	}
	if setLen > 0 {
		n += 1 + setLen
	}
	if keyLen > 0 {
		n += uvarintLen(keyLen) + keyLen
	}
	return (n + sizeUnit - 1) / sizeUnit * sizeUnit
}

// recordSize returns the size that the record had before the request.
func recordSize(s *scope) operand {
	if s.env.Level0 {
		return integerOperand(int64(len(s.rec.stored)))
	}
	if !s.left.spend(perElement * len(s.rec.bins)) {
		return unknown
	}
	var size Size
	size.AddBins(s.rec.stored)
	return integerOperand(int64(size.Total(len(s.env.Set), len(s.env.Key), s.env.ExpiresMS != 0)))
}

func deviceSize(s *scope) operand {
	if s.env.Level0 {
		return integerOperand(0)
	}
	return recordSize(s)
}
