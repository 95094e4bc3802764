// Package expr implements the expression language for filters, conditions, field updates, queries
// and index definitions:
//
//	status = "open" and total > ?           a Filter
//	set status = "paid", payments += 1      an Update
//	customer.city, round(qty * price, 2)    two terms in Paths
//	sum(total) / count(*)                   a column of a Report
//
// All are made of terms. The simplest term is a constant or a path. A path selects a part of a JSON value, or is
// $hash_key, $sort_key, $value or $expires.
// docs/reference/expressions.md describes the language, and docs/formats/expressions.md describes the encodings.
//
// Encoded expressions are stored in raft logs, and their results are stored as index keys. Every result and
// limit in this package is therefore part of a storage format and must not change, which is why the package
// has its own JSON parser. Filter, Update and Paths are immutable and safe for concurrent use.
package expr

import (
	"errors"
	"fmt"
)

// Limits on the memory that an expression uses, and on its work per record.
const (
	// MaxTerms is the maximum number of tests in a filter, actions in an update, or paths in a list. It is also
	// the maximum nesting depth of parentheses.
	MaxTerms = 64
	// MaxValues is the maximum number of constants in a filter, including those in lists.
	MaxValues = 256
	// MaxNodes is the maximum number of operands and operators in the terms of a filter, an update or a list.
	MaxNodes = 256
	// MaxElementOperators is the maximum number of those operators that a filter or a list applies to each element of
	// an array.
	MaxElementOperators = 16
	// MaxSteps is the maximum number of member names and array indexes in one path.
	MaxSteps = 32
	// MaxBytes is the maximum size of an encoded filter or list of paths.
	MaxBytes = 64 << 10
	// MaxUpdateBytes is the maximum size of an encoded update.
	MaxUpdateBytes = 1 << 20
	// MaxNesting is the maximum nesting depth of arrays and objects. A value that is nested more deeply is not
	// treated as JSON.
	MaxNesting = 128
	// MaxDigits is the maximum number of significant digits in a filter's constants, and in the operands and
	// the result of an increment.
	MaxDigits = 128
	// MaxExponent is the maximum absolute decimal exponent of the numbers that MaxDigits applies to. Every
	// float64 is within this limit.
	MaxExponent = 400
)

// Row is the record against which an expression is evaluated.
type Row struct {
	HashKey, SortKey, Value []byte
	// Expire is the record's expiry in seconds since key.EpochUnix, after deferred rules. 0 means never.
	Expire uint32
	// Absent is true if the record does not exist. Every path, including the keys, is then missing.
	Absent bool
	// Former selects the rules from before release.Terms. It is set for log entries of a lower release level.
	Former bool
}

// ErrEncoding is wrapped by the errors of DecodeFilter, DecodePaths and DecodeUpdate.
var ErrEncoding = errors.New("invalid encoded expression")

// SyntaxError is an error in the text of an expression, or in one of its parameters.
type SyntaxError struct {
	Text   string
	Offset int // in bytes, from 0
	Reason string
}

func (e *SyntaxError) Error() string {
	if e.Offset >= len(e.Text) {
		return "at the end of the expression: " + e.Reason
	}
	return fmt.Sprintf("at position %d of the expression, near %#.20q: %s", len([]rune(e.Text[:e.Offset]))+1, e.Text[e.Offset:], e.Reason)
}
