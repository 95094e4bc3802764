package bins

import "encoding/binary"

// The record size that filters, functions and statistics report is the space that the record would take on an
// Aerospike storage device. Applications have chosen their thresholds based on those sizes.
const (
	sizeOfHeader = 35 + 4 // header and trailer of a record
	sizeOfExpiry = 4
	sizeUnit     = 16
)

// Size computes the size of a record from its bins.
type Size struct{ bins, bytes int }

// AddBin adds the size of one bin.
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

// AddBins adds the sizes of a record's stored bins, and reports whether they are well formed.
func (s *Size) AddBins(stored []byte) bool {
	return Each(stored, func(name []byte, particle byte, data []byte) { s.AddBin(len(name), particle, data) })
}

// Total returns the record's size in bytes, given the lengths of the set name and the stored user key. It
// returns 0 if there are no bins.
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
