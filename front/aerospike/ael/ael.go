// Package ael compiles the Aerospike Expression Language, as in `$.age > 30 and 'x' in $.tags`, to
// the MessagePack expressions that package bins evaluates. docs/reference/ael.md describes the language.
//
// A text passes through four stages:
//
//	lexer.go                                      tokens
//	parser.go, parseliteral.go, parsepath.go      the syntax tree of syntax.go
//	checker.go, checkpath.go                      types, by unification (types.go)
//	emitter.go, emitpath.go                       MessagePack (form.go)
//
// builtins.go and methods.go list what a text can call. conditions.go derives the index lookups
// that can serve a filter. Every stage stops at the first mistake, by calling failAt.
//
// Texts are untrusted. Time and memory are proportional to the length of a text, and recursion is
// bounded by maxNesting.
package ael

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// MaxBytes limits the length of a text and the length of its compiled form.
const MaxBytes = 1 << 20

const (
	maxNesting   = 512     // of the syntax tree, and of parentheses
	maxDepth     = 64      // of a compiled expression, a list or map, and a path; the evaluator's limit
	maxNodes     = 100_000 // operands, operators and steps; the items of a list or map do not count
	maxVariables = 1024
	maxNumberLen = 63
	maxNameLen   = 255
	maxBinLen    = 15
)

// Use is the purpose of a text, which determines its type and what it may refer to.
type Use uint8

const (
	// Value is an expression of any type, for an operation or an index.
	Value Use = iota
	// Filter is a BOOL expression.
	Filter
	// Query is a Filter for which Program.Conditions and Program.Impossible are computed.
	Query
	// ElementValue computes the new value of each element that a path selects.
	ElementValue
	// ElementFilter selects elements in a path.
	ElementFilter
)

// Program is a compiled text. It is immutable.
type Program struct {
	// Expression is the MessagePack form.
	Expression []byte
	// Conditions hold for every record that a Query matches. They are in the order of the text.
	Conditions []Condition
	// Impossible reports whether the integer ranges of a Query contradict each other.
	Impossible bool
}

// Error is a mistake in a text.
type Error struct {
	Offset, Length int // in bytes; Offset is the length of the text if the text ends too soon
	Line, Column   int // from 1; columns count code points
	Message        string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
}

// ErrNoMemory is returned by CompileWithin if a reservation is refused.
var ErrNoMemory = errors.New("not enough memory to compile the expression")

// noMemory abandons a compilation with ErrNoMemory.
type noMemory struct{}

// Upper estimates of the bytes that all stages allocate for a byte of text and for a node.
const (
	memoryPerByte = 64
	memoryPerNode = 1024
)

// Compile compiles a text. The error is an *Error.
func Compile(text string, use Use) (*Program, error) {
	return CompileWithin(text, use, func(int) bool { return true })
}

// CompileWithin is like Compile, but calls reserve for the memory that it is about to need.
func CompileWithin(text string, use Use, reserve func(bytes int) bool) (p *Program, err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case noMemory:
			p, err = nil, ErrNoMemory
		case *Error:
			before := text[:cause.Offset]
			cause.Line = 1 + strings.Count(before, "\n")
			cause.Column = 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
			p, err = nil, cause
		default:
			panic(cause)
		}
	}()
	if len(text) > MaxBytes {
		failAt(span{}, "an expression may have at most %d bytes (got %d)", MaxBytes, len(text))
	}
	tree := parse(text, reserve)
	check(tree, use)
	p = &Program{Expression: emit(tree).bytes()}
	if use == Query {
		p.Conditions, p.Impossible = conditionsOf(tree)
	}
	return p, nil
}

// A span is a range of bytes in the text.
type span struct{ from, to int }

// failAt abandons the compilation. Compile recovers the error.
func failAt(at span, format string, args ...any) {
	panic(&Error{Offset: at.from, Length: at.to - at.from, Message: fmt.Sprintf(format, args...)})
}
