package client

import (
	"encoding/binary"
	"fmt"
	"strconv"
)

// IsAbsent is the check that a record does not exist.
func IsAbsent(sortKey []byte) Check { return Check{SortKey: sortKey, Type: ValueNotExist} }

// IsPresent is the check that a record exists.
func IsPresent(sortKey []byte) Check { return Check{SortKey: sortKey, Type: ValueExist} }

// HasValue is the check that a record exists and has this value.
func HasValue(sortKey, value []byte) Check {
	return Check{SortKey: sortKey, Type: BytesEqual, Operand: value}
}

// IsAtLeast is the check that a record exists and holds a decimal integer of n or more.
func IsAtLeast(sortKey []byte, n int64) Check {
	return Check{SortKey: sortKey, Type: IntGreaterOrEqual, Operand: strconv.AppendInt(nil, n, 10)}
}

// ConditionError names a condition of a Transaction that did not hold. If several did not, it is any one of them.
// Get it from an ErrConditionFailed with errors.As.
type ConditionError struct {
	Index   int // counts the checks of all calls of If, from 0
	HashKey []byte
	Check   Check
	// Repeated says that it has failed for an earlier request with the same id, and was not checked again.
	Repeated bool
}

// Error reads `"ada" "balance" must be at least 10`.
func (e *ConditionError) Error() string {
	return fmt.Sprintf("%.64q %.64q must %s", e.HashKey, e.Check.SortKey, e.Check.demand())
}

// demand completes the sentence "the record must".
func (c *Check) demand() string {
	switch {
	case c.Type == versionEqual && len(c.Operand) == 8:
		return fmt.Sprint("have the version ", binary.BigEndian.Uint64(c.Operand))
	case c.Type <= ValueNotEmpty:
		return demands[c.Type]
	}
	if n, err := strconv.ParseInt(string(c.Operand), 10, 64); err == nil && c.Type >= IntLess {
		return fmt.Sprint(demands[c.Type], " ", n)
	}
	return fmt.Sprintf("%s %.64q", demands[c.Type], c.Operand)
}

var demands = map[CheckType]string{
	ValueNotExist: "not exist", ValueNotExistOrEmpty: "be absent or empty", ValueExist: "exist", ValueNotEmpty: "have a value that is not empty",
	ValueContains: "contain", ValueHasPrefix: "begin with", ValueHasPostfix: "end with",
	BytesLess: "sort before", BytesLessOrEqual: "not sort after", BytesEqual: "have the value", BytesGreaterOrEqual: "not sort before", BytesGreater: "sort after",
	IntLess: "be less than", IntLessOrEqual: "be at most", IntEqual: "equal", IntGreaterOrEqual: "be at least", IntGreater: "be greater than",
}
