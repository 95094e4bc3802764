package aerospike

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"

	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
)

// Expressions that arrive as AEL text are compiled here, before any other processing of the request. The raft
// log, saved jobs and other servers therefore see only compiled expressions, and a later fix to the compiler
// cannot make replicas diverge.

// compileText compiles an AEL expression, or returns the cached result of an earlier compilation.
func (s *session) compileText(text []byte, use ael.Use) (*ael.Program, error) {
	return s.compileTextAt(text, use, release.Minimum)
}

// compileTextAt is compileText with the patterns that a given release level accepts.
func (s *session) compileTextAt(text []byte, use ael.Use, level int32) (*ael.Program, error) {
	f := s.front
	if known, ok := f.texts.get(text, use, level); ok {
		return known.program, known.err
	}
	var reserved int64
	var denial error
	defer func() { f.budget.Add(-reserved) }()
	source := string(text)
	program, err := ael.CompileWithin(source, use, level, func(size int) bool {
		if !f.budget.TryAcquire(s.owed.Load()+reserved, int64(size), true) {
			denial = s.memoryError(reserved, size)
			return false
		}
		reserved += int64(size)
		return true
	})
	if denial != nil {
		return nil, denial
	}
	f.texts.put(textKey{source, use, level}, compiledText{program, err})
	return program, err
}

// compiler returns a function that compiles the AEL text embedded in an expression. The argument specifies what
// the expression is used for, and applies only if the text makes up the entire expression.
func (s *session) compiler(whole ael.Use) bins.SourceCompiler {
	return s.compilerAt(whole, release.Minimum)
}

// compilerAt is compiler with the patterns of a release level.
func (s *session) compilerAt(whole ael.Use, level int32) bins.SourceCompiler {
	return func(text []byte, role bins.SourceRole) ([]byte, error) {
		uses := [...]ael.Use{
			bins.WholeSource: whole, bins.StepSource: ael.ElementFilter, bins.ChangeSource: ael.ElementValue,
		}
		program, err := s.compileTextAt(text, uses[role], level)
		if err != nil {
			return nil, err
		}
		return program.Expression, nil
	}
}

// compileIndexExpression compiles the text in an expression that may identify an existing index. It therefore also
// accepts the patterns of release level 13.
func (s *session) compileIndexExpression(sent []byte) ([]byte, error) {
	compiled, err := s.compiler(ael.Value).Expression(sent)
	if _, invalid := errors.AsType[*ael.Error](err); !invalid {
		return compiled, err
	}
	if compiled, oldErr := s.compilerAt(ael.Value, release.Aerospike82.Level()).Expression(sent); oldErr == nil {
		return compiled, nil
	}
	return nil, err
}

// textFailure converts an error from the compiler or from memoryError to a result code and error details.
func textFailure(err error) (uint8, aerospike.Details) {
	switch {
	case errors.Is(err, errNoMemory):
		return aerospike.Overload, aerospike.Details{Message: err.Error()}
	case errors.Is(err, errNeverFits):
		return aerospike.Parameter, aerospike.Details{Message: err.Error()}
	}
	details := invalidExpression(err)
	if mistake, ok := errors.AsType[*ael.Error](err); ok {
		details.Text = &aerospike.TextSpan{Offset: mistake.Offset, Length: mistake.Length}
	}
	return aerospike.Parameter, details
}

// misplacedQueryText is the error for a single-record command or a batch that contains FieldQueryText.
var misplacedQueryText = aerospike.Details{Message: "only a query can use the text filter field (field 44)"}

// compileOps compiles any AEL text in the operations of m. It stops at a malformed operation, which later
// checks reject.
func (s *session) compileOps(m *aerospike.Message) error {
	if !mayHaveText(m.Ops) {
		return nil
	}
	var compiled []byte
	done := 0 // number of bytes of m.Ops already covered by compiled
	for rest := m.Ops; len(rest) > 0; {
		op, tail, ok := kv.CutOp(rest)
		if !ok {
			break
		}
		value, err := s.compiler(ael.Value).Op(&op)
		if err != nil {
			return err
		}
		if !bytes.Equal(value, op.Value) {
			if n := len(m.Ops) - done - len(tail) + len(value); s.nc != nil && !s.afford(n) {
				return s.memoryError(0, n)
			}
			compiled = append(compiled, m.Ops[done:len(m.Ops)-len(rest)]...)
			compiled, done = aerospike.AppendOp(compiled, op.Code, op.Particle, op.Name, value), len(m.Ops)-len(tail)
		}
		rest = tail
	}
	if compiled != nil {
		m.Ops = append(compiled, m.Ops[done:]...)
	}
	return nil
}

// mayHaveText reports whether any operation in ops has a type that can contain an expression. Unlike
// kv.CutOp, it does not allocate, so the check adds almost no cost to plain reads and writes.
func mayHaveText(ops []byte) bool {
	const codeAt = 4 // offset of the opcode, after the length field
	for at := 0; at+codeAt < len(ops); at += codeAt + int(binary.BigEndian.Uint32(ops[at:])) {
		switch ops[at+codeAt] {
		case bins.OpExpRead, bins.OpExpWrite, bins.OpCDTRead, bins.OpCDTModify:
			return true
		}
	}
	return false
}

// compileQuery compiles the AEL text in the fields and operations of a query or job, except for
// FieldQueryText.
func (s *session) compileQuery(m *aerospike.Message) error {
	for _, field := range [...]aerospike.FieldType{aerospike.FieldFilter, aerospike.FieldIndexExpression} {
		sent, compile := m.Fields.Get(field), s.compileIndexExpression
		if field == aerospike.FieldFilter {
			compile = s.compiler(ael.Filter).Expression
		}
		compiled, err := compile(sent)
		if err != nil {
			return err
		}
		if !bytes.Equal(compiled, sent) {
			m.Fields, m.FieldCount = m.Fields.Without(field)
			m.AddField(field, compiled)
		}
	}
	return s.compileOps(m)
}

// maxIndexText is the maximum size of an index's AEL expression. The source text is stored in the table's
// settings.
const maxIndexText = 16 << 10

// compileIndex is like indexDefinition, but also accepts an expression in AEL text. The compiled form defines
// the index, so whitespace and comments are not significant. The source text is stored so that index listings
// can show it.
func (s *session) compileIndex(q *question) (setting.Index, error) {
	source, err := base64.StdEncoding.DecodeString(q.keys["exp"])
	if err != nil || len(source) == 0 {
		return indexDefinition(q)
	}
	compiled, err := s.compileIndexExpression(source)
	switch {
	case err != nil:
		return setting.Index{}, err
	case bytes.Equal(compiled, source):
		source = nil
	case len(source) > maxIndexText:
		return setting.Index{}, fmt.Errorf("an index expression must be at most %d bytes long", maxIndexText)
	}
	definition := question{keys: maps.Clone(q.keys)}
	definition.keys["exp"] = base64.StdEncoding.EncodeToString(compiled)
	x, err := indexDefinition(&definition)
	x.Source = string(source)
	return x, err
}

// checkNewIndex runs the checks that an existing index may fail, because an earlier release lacked them.
func (s *session) checkNewIndex(x *setting.Index) error {
	if _, err := s.compiler(ael.Value).Expression([]byte(x.Source)); err != nil {
		return err
	}
	return bins.CheckOperands([]byte(x.Expression))
}
