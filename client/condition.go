package client

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// IsAbsent returns a check that passes if the record does not exist.
func IsAbsent(sortKey []byte) Check { return Check{SortKey: sortKey, Type: ValueNotExist} }

// IsPresent returns a check that passes if the record exists.
func IsPresent(sortKey []byte) Check { return Check{SortKey: sortKey, Type: ValueExist} }

// HasValue returns a check that passes if the record exists and has the given value.
func HasValue(sortKey, value []byte) Check {
	return Check{SortKey: sortKey, Type: BytesEqual, Operand: value}
}

// IsAtLeast returns a check that passes if the record exists and its value is a decimal integer greater than
// or equal to n.
func IsAtLeast(sortKey []byte, n int64) Check {
	return Check{SortKey: sortKey, Type: IntGreaterOrEqual, Operand: strconv.AppendInt(nil, n, 10)}
}

// Matches returns a check that passes if the record matches a filter, such as `status = ? and total > 100`;
// see docs/reference/expressions.md. A record that does not exist is treated as having no fields. Use the
// check in a Txn or a Transaction. If the filter is invalid, Commit returns the error.
func Matches(sortKey []byte, filter string, args ...any) Check {
	f, err := expr.ParseFilter(filter, args...)
	if err != nil {
		return Check{SortKey: sortKey, Type: filterMistake, Operand: []byte(err.Error())}
	}
	return Check{SortKey: sortKey, Type: filterMatch, Operand: f.Encoded()}
}

// The check types that Matches uses. A parse error is encoded as a type because Check cannot gain an error
// field: programs may construct a Check without field names.
const (
	filterMatch   CheckType = -2
	filterMistake CheckType = -3 // the operand contains the error message
)

// condition converts the check into a condition for a Txn or a Transaction. The result shares its byte slices
// with c.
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

// ConditionError identifies a condition of a Transaction or an Update that failed. If several conditions
// failed, it identifies an arbitrary one of them. Use errors.As to extract it from an error that matches
// ErrConditionFailed.
type ConditionError struct {
	Index   int // zero-based position among the checks of all calls to If
	HashKey []byte
	Check   Check
	// Repeated is set if the condition failed in an earlier request with the same ID, and was not evaluated
	// again.
	Repeated bool
}

// Error returns a message such as `"ada" "balance" must be at least 10`.
func (e *ConditionError) Error() string {
	return fmt.Sprintf("%.64q %.64q must %s", e.HashKey, e.Check.SortKey, e.Check.demand())
}

// demand describes the check as a phrase that completes the sentence "the record must ...".
func (c *Check) demand() string {
	switch {
	case c.Type == versionEqual && len(c.Operand) == 8:
		return fmt.Sprint("have the version ", binary.BigEndian.Uint64(c.Operand))
	case c.Type == filterMatch:
		f, _ := expr.DecodeFilter(c.Operand) // cannot fail: Matches encoded the operand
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
