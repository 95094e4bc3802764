// Package ael compiles the Aerospike Expression Language (AEL), such as `$.age > 30 and 'x' in $.tags`, to
// the MessagePack expressions that package bins evaluates. docs/reference/ael.md describes the language.
//
// Compilation has four stages:
//
//	lexer.go                                      tokens
//	parser.go, parseliteral.go, parsepath.go      the syntax tree of syntax.go
//	checker.go, checkpath.go                      types, by unification (types.go)
//	emitter.go, emitpath.go                       MessagePack (form.go)
//
// builtins.go and methods.go list the available functions and methods. conditions.go derives the index
// lookups that can serve a filter. Every stage stops at the first error, by calling failAt.
//
// The source text is untrusted. Time and memory use are linear in its length, and recursion depth is limited
// by maxNesting.
package ael

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/release"
)

// MaxBytes is the size limit for both the source text and the compiled form of an expression.
const MaxBytes = 1 << 20

const (
	maxNesting   = 512     // depth of the syntax tree, and of nested parentheses
	maxDepth     = 64      // the evaluator's depth limit for compiled expressions, lists, maps and paths
	maxNodes     = 100_000 // operands, operators and path steps, excluding list and map items
	maxVariables = 1024
	maxNumberLen = 63
	maxNameLen   = 255
	maxBinLen    = 15
)

// Use specifies what an expression is used for. It determines the expression's result type and what the
// expression may refer to.
type Use uint8

const (
	// Value is an expression of any type, for an operation or an index.
	Value Use = iota
	// Filter is a BOOL expression.
	Filter
	// Query is a Filter for which Program.Conditions and Program.Impossible are computed.
	Query
	// ElementValue is an expression that computes a new value for each element that a path selects.
	ElementValue
	// ElementFilter is a BOOL expression that selects elements in a path.
	ElementFilter
)

// Program is a compiled AEL expression. It is immutable.
type Program struct {
	// Expression is the compiled expression, encoded in MessagePack.
	Expression []byte
	// Conditions lists index conditions that are true for every record that a Query matches, in source order.
	Conditions []Condition
	// Impossible reports whether a Query can match no record because its integer ranges contradict each other.
	Impossible bool
}

// Error is a compile error, with its position in the source text.
type Error struct {
	Offset, Length int // in bytes; Offset is the length of the text if the input ends unexpectedly
	Line, Column   int // 1-based; columns count code points
	Message        string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
}

// ErrNoMemory is returned by CompileWithin if a memory reservation is denied.
var ErrNoMemory = errors.New("not enough memory to compile the expression")

// noMemory is the panic value that aborts a compilation with ErrNoMemory.
type noMemory struct{}

// Upper bounds on the bytes that all stages together allocate per byte of source text and per syntax tree
// node.
const (
	memoryPerByte = 64
	memoryPerNode = 1024
)

// Compile compiles an AEL expression for the latest release level. A non-nil error is always an *Error.
func Compile(text string, use Use) (*Program, error) {
	return CompileWithin(text, use, release.Latest, func(int) bool { return true })
}

// CompileWithin is like Compile, but calls reserve before it allocates memory. It returns ErrNoMemory if
// reserve returns false. The release level decides which patterns are valid. It never affects the compiled form,
// which identifies an index.
func CompileWithin(text string, use Use, level int32, reserve func(bytes int) bool) (p *Program, err error) {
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
	tree := parse(text, level, reserve)
	check(tree, use)
	p = &Program{Expression: emit(tree).bytes()}
	if use == Query {
		p.Conditions, p.Impossible = conditionsOf(tree)
	}
	return p, nil
}

// A span is a range of byte offsets in the source text.
type span struct{ from, to int }

// failAt aborts the compilation by panicking with an *Error at the given position. Compile recovers the panic
// and returns the error.
func failAt(at span, format string, args ...any) {
	panic(&Error{Offset: at.from, Length: at.to - at.from, Message: fmt.Sprintf(format, args...)})
}
