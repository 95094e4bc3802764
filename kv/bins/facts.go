package bins

import "encoding/binary"

// What expressions may know of a record.

const nsInMS = 1_000_000

// fact defines an expression function without arguments, such as a piece of record metadata.
func fact(is dataType, f func(*scope) operand) function {
	return func(*compiler, *arguments) expression { return expression{is, f} }
}

// expiresNS returns the record's expiry time in Unix nanoseconds, or -1 if it never expires.
func expiresNS(s *scope) operand {
	if s.env.ExpiresMS == 0 {
		return integerOperand(-1)
	}
	return integerOperand(int64(s.env.ExpiresMS) * nsInMS)
}

// secondsLeft returns the record's remaining TTL, rounded down, or -1 if it never expires. From
// release.Aerospike82 on it is at least 1, since clients read 0 as no TTL.
func secondsLeft(s *scope) operand {
	if s.env.ExpiresMS == 0 {
		return integerOperand(-1)
	}
	left := (int64(s.env.ExpiresMS) - int64(s.env.NowMS)) / 1000
	if !s.env.level12() {
		left = max(left, 1)
	}
	return integerOperand(left)
}

// digestModulo compiles the remainder of the digest's last four bytes, read as a little-endian
// number, divided by an argument. Digests are hashes, so filters can use it to sample records.
func digestModulo(c *compiler, a *arguments) expression {
	e := c.next(a, typeInteger)
	return expression{typeInteger, func(s *scope) operand {
		n, from := e.eval(s), len(s.env.Digest)-4
		if n.is != typeInteger || n.number == 0 || from < 0 {
			return unknown
		}
		return integerOperand(int64(binary.LittleEndian.Uint32(s.env.Digest[from:])) % n.number)
	}}
}

// userKey compiles an access to the record's key. Records are addressed by digest, so the result is
// unknown unless the client had the key stored, and with the requested type.
func userKey(_ *compiler, a *arguments) expression {
	is := a.dataType()
	return expression{is, func(s *scope) operand {
		if len(s.env.Key) == 0 {
			return unknown
		}
		v := value{s.env.Key[0], s.env.Key[1:]}
		if !v.sized() {
			return unknown
		}
		return v.operand().ifIs(is)
	}}
}

// binValue compiles an access to a bin. The expression declares the type that it expects, which
// allows type checking without a schema. A missing bin or another type evaluates to unknown.
func binValue(_ *compiler, a *arguments) expression {
	is, name := a.dataType(), a.name()
	return expression{is, func(s *scope) operand { return s.rec.get(name).operand().ifIs(is) }}
}

// elementPart is the key, the value or the index of the element at hand, see select.go.
func elementPart(_ *compiler, a *arguments) expression {
	const key, itself, index = 0, 1, 2
	is, part := a.dataType(), a.integer()
	a.bad = a.bad || part < key || part > index
	return expression{is, func(s *scope) operand {
		switch e := &s.element; {
		case part == index:
			return integerOperand(int64(e.index)).ifIs(is)
		case part == key:
			return unpacked(e.key).operand().ifIs(is)
		case is == typeNil && next(e.value).kind == kindNil:
			return operand{is: typeNil}
		case next(e.value).kind == kindGeo && !s.left.spend(len(e.value)): // the only kind that is copied
			return unknown
		default:
			return unpacked(e.value).operand().ifIs(is)
		}
	}}
}

// partsOfMap returns the keys or the values of a map.
func partsOfMap(parts func(*collection) [][]byte) function {
	return func(c *compiler, a *arguments) expression {
		e := c.next(a, typeMap)
		return expression{typeList, func(s *scope) operand {
			m, code := s.open(e.eval(s).value(), kindMap)
			if code != OK || m.absent {
				return unknown
			}
			list := collection{kind: kindList, values: parts(m)}
			return operand{is: typeList, data: list.pack()}
		}}
	}
}

// binParticle is what is in a bin, as a number; 0 if it is absent.
func binParticle(_ *compiler, a *arguments) expression {
	name := a.name()
	return expression{typeInteger, func(s *scope) operand { return integerOperand(int64(s.rec.get(name).particle)) }}
}

// ifIs returns an operand of another type as unknown.
func (o operand) ifIs(is dataType) operand {
	if o.is != is {
		return unknown
	}
	return o
}
