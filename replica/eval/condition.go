package eval

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// holds evaluates a condition on a record. For kv.IfVersion, a missing record has version 0.
func holds(c *kv.Condition, rec *object.Record, exists bool) kv.Status {
	if c.Test == kv.IfVersion {
		return met(rec.Version == binary.BigEndian.Uint64(c.Operand))
	}
	return test(c.Test, rec.Value, exists, c.Operand, parserFor(c.Decimal))
}

// test evaluates t on a value. It returns OK if the test passes, Unmet if it fails, and Invalid if t compares
// integers and either side is not an integer.
//
// The cases rely on the order of the kv.Test constants: pattern matches come first, then byte comparisons,
// then integer comparisons.
func test(t kv.Test, value []byte, exists bool, operand []byte, parse integerParser) kv.Status {
	switch {
	case t == kv.IfAny:
		return kv.OK
	case t == kv.IfAbsent:
		return met(!exists)
	case t == kv.IfAbsentOrEmpty:
		return met(len(value) == 0)
	case !exists:
		return kv.Unmet
	case t < kv.IfLess:
		return met(matches(t, value, operand))
	case t < kv.IfIntLess:
		return met(ordered(t, bytes.Compare(value, operand)))
	}
	v, isInt := parse(value)
	w, areInts := parse(operand)
	if !isInt || !areInts {
		return kv.Invalid
	}
	return met(ordered(t, cmp.Compare(v, w)))
}

func met(ok bool) kv.Status {
	if ok {
		return kv.OK
	}
	return kv.Unmet
}

// matches evaluates a pattern test on the value of an existing record.
func matches(t kv.Test, value, operand []byte) bool {
	switch t {
	case kv.IfNotEmpty:
		return len(value) > 0
	case kv.IfContains:
		return bytes.Contains(value, operand)
	case kv.IfHasPrefix:
		return bytes.HasPrefix(value, operand)
	case kv.IfHasSuffix:
		return bytes.HasSuffix(value, operand)
	}
	return true // IfExists
}

// ordered reports whether the comparison test t passes. order is the result of comparing the value with the
// operand, either as bytes or as integers.
func ordered(t kv.Test, order int) bool {
	switch t {
	case kv.IfLess, kv.IfIntLess:
		return order < 0
	case kv.IfLessOrEqual, kv.IfIntLessOrEqual:
		return order <= 0
	case kv.IfEqual, kv.IfIntEqual:
		return order == 0
	case kv.IfGreaterOrEqual, kv.IfIntGreaterOrEqual:
		return order >= 0
	}
	return order > 0 // IfGreater, IfIntGreater
}
