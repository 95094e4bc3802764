package kv

import "encoding/binary"

// Condition is a test on one record of the hash key, which guards a Mutate or selects the branch of
// a Txn. The record need not be one of those written. The zero Condition always holds.
type Condition struct {
	Test    Test
	SortKey []byte // of the record
	Operand []byte // what its value is compared with
	// Show returns the record in the Outcome as it was before, also if the test fails.
	Show bool
	// Decimal is for the tests of integers; see UseDecimal.
	Decimal bool
	// After is the number of mutations of its Part that are carried out before the test. Outside a Part it must be 0.
	After uint32
}

// afterFlag in the encoded test says that Condition.After follows.
const afterFlag = 0x80

// Test is the predicate of a Condition. The numbers are on disk, and replica/apply relies on the
// order of the groups below. A record that has expired or was wiped counts as absent.
type Test uint8

// The tests. Those from IfExists to IfIntGreater fail where there is no record.
const (
	NoTest          Test = iota
	IfAny                // holds; for a write that only wants to see the record
	IfAbsent             // there is no record
	IfAbsentOrEmpty      // or its value is empty

	IfExists
	IfNotEmpty
	IfContains
	IfHasPrefix
	IfHasSuffix

	// Value against operand, byte by byte.
	IfLess
	IfLessOrEqual
	IfEqual
	IfGreaterOrEqual
	IfGreater

	// Both as integers in text. Other text makes the write Invalid.
	IfIntLess
	IfIntLessOrEqual
	IfIntEqual
	IfIntGreaterOrEqual
	IfIntGreater

	// IfVersion holds if Record.Version equals the operand, a big-endian u64. Unlike the tests
	// above it can hold for an absent record, which has version 0.
	IfVersion
	// IfMatch holds if the record, which may be absent, passes the operand, an encoded expr.Filter. A Mutate cannot have it.
	IfMatch

	endOfTests
)

func (c *Condition) valid() bool {
	if c.After != 0 { // see Part.validConditions
		return false
	}
	if c.Test == IfMatch {
		return !c.Decimal && validFilter(c.Operand)
	}
	return c.Test < endOfTests && (c.Test != IfVersion || len(c.Operand) == 8) && (!c.Decimal || c.Test.ofIntegers())
}

func (c *Condition) size() int {
	if c.Test == NoTest {
		return 1
	}
	n := 1 + 1 + 2*blockLen + len(c.SortKey) + len(c.Operand)
	if c.After != 0 {
		n += 4
	}
	return n
}

func (c *Condition) appendTo(dst []byte) []byte {
	dst = append(dst, byte(c.Test))
	if c.Test == NoTest {
		return dst
	}
	if c.After != 0 {
		dst[len(dst)-1] |= afterFlag
		dst = binary.BigEndian.AppendUint32(dst, c.After)
	}
	dst = appendBlock(appendFlags(dst, c.Show, c.Decimal), c.SortKey)
	return appendBlock(dst, c.Operand)
}

// NamesVersion reports whether the condition asks for a version other than 0, which stands for no record.
func (c *Condition) NamesVersion() bool {
	return c.Test == IfVersion && len(c.Operand) == 8 && binary.BigEndian.Uint64(c.Operand) != 0
}
