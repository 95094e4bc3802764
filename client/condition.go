package client

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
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

// Matches is the check that a record passes a filter, such as `status = ? and total > 100`; see
// docs/reference/expressions.md. A record that does not exist has no fields. It is for a Txn or a Transaction, whose
// Commit reports a mistake in the text.
func Matches(sortKey []byte, filter string, args ...any) Check {
	f, err := expr.ParseFilter(filter, args...)
	if err != nil {
		return Check{SortKey: sortKey, Type: filterMistake, Operand: []byte(err.Error())}
	}
	return Check{SortKey: sortKey, Type: filterMatch, Operand: f.Encoded()}
}

// The types of Matches. A Check has no field for an error, since programs may write it without field names.
const (
	filterMatch   CheckType = -2
	filterMistake CheckType = -3 // the operand describes it
)

// condition returns the check as a Txn or a Transaction has it, and aliases it.
func (c *Check) condition(op, table string) (kv.Condition, error) {
	test, ok := tests[c.Type]
	switch {
	case c.Type == filterMistake:
		return kv.Condition{}, invalid(op, table, "condition: %s", c.Operand)
	case !ok:
		return kv.Condition{}, invalid(op, table, "unsupported check type %d", c.Type)
	}
	return kv.Condition{Test: test, SortKey: c.SortKey, Operand: c.Operand}, nil
}

// ConditionError names a condition of a Transaction or an Update that did not hold. If several did not, it is any one of them.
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
	case c.Type == filterMatch:
		f, _ := expr.DecodeFilter(c.Operand) // Matches has encoded it
		return fmt.Sprintf("match %.200s", f)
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
