package bins

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Random bytes seldom get past the parser. These requests are well-formed, and have arguments of the
// right kinds mostly, so that they reach the operations with nonsense that is harder to see.

// signatures are the arguments of operations, by their code: number:kinds, see argument.
var signatures = map[byte]string{
	OpCDTRead:    "16: 17:i 18:ii 19:Ti 20:Tv 21:Ti 22:Tv 23:Tl 24:Tii 25:Tvv 26:Tii 27:Tvii 28:t 97:Tv 100:Ti 103:Tvv 107:Tl 108:Tl 109:Tvii 110:Tvii",
	OpCDTModify:  "0:f 1:vff 2:lff 3:ivf 4:ilf 5:i 6:ii 9:ivf 10:ii 11: 12:ivff 13:f 34:Ti 36:Tl 39:Tii 40:Tvii 64:f 67:vvff 68:mff 73:vvf 81:Tl 83:Tl 87:Tii",
	OpBitsRead:   "50:ii 51:ii 52:iiv 53:iiv 54:iif 55:iif",
	OpBitsModify: "0:iff 1:ibf 2:iif 3:iibf 7:iif 8:iiif 9:iiif 10:iiiff 11:iiiff 12:iiif",
	OpHLLRead:    "50: 51:h 52:h 53:h 54:h 55: 56:l",
	OpHLLModify:  "0:iif 1:liif 2:hf 3: 4:i",
	OpTextRead:   "1:ii 2:i 3:ti 6:t 8: 10:f 14:t 15: 16:tf",
	OpTextModify: "50:itf 51:itf 52:pf 53:iif 54:pf 55:pf 58:f 63:itf 65:if 66:pif",
}

func (d dice) argument(kind rune) any {
	switch kind {
	case 'i':
		return oneOf(d, 0, 1, -1, 4, d.around(9), d.around(9), 64, math.MaxInt64, math.MinInt64)
	case 'f':
		return oneOf(d, 0, 0, 1, d.IntN(16))
	case 'T':
		return oneOf(d, d.IntN(9), d.IntN(9), 13+d.IntN(5)) | oneOf(d, 0, returnInverted)
	case 'l':
		return flagged(d.values(d.IntN(6), 2), oneOf[byte](d, 0, ordered))
	case 'm':
		return flagged(d.pairs(d.IntN(6), 2), oneOf[byte](d, 0, ordered))
	case 'b':
		return fromDigits(d.digits(d.IntN(90)))
	case 't':
		return oneOf(d, "", "é", "e\u0301a", "aßaé", "(a)|", "$1$9", "1e9", "\xff")
	case 'p':
		return list(d.argument('t'), d.argument('t'))
	case 'k':
		k := newSketch(4+d.IntN(2), oneOf(d, 0, 0, 5))
		copy(k.registers, fromDigits(d.digits(8*k.bytes())).data)
		return k.value()
	case 'h':
		return list(d.argument('k'), d.argument('k'))[d.IntN(3):]
	}
	return oneOf(d, d.value(2), d.value(0), d.key(), oneOf[any](d, wildcard, infinity, list(wildcard, 1, list(wildcard)), math.NaN()))
}

// request returns one for a code. Within an expression, arguments that are lists are quoted.
func (d dice) request(code byte, quote bool) []any {
	number, kinds, _ := strings.Cut(oneOf(d, strings.Fields(signatures[code])...), ":")
	n, _ := strconv.Atoi(number)
	q := list(n)
	for _, kind := range kinds[:oneOf(d, len(kinds), len(kinds), d.IntN(len(kinds)+1))] {
		if d.IntN(20) == 0 {
			kind = 'v'
		}
		if q = append(q, d.argument(kind)); quote {
			q[len(q)-1] = list(exQuote, q[len(q)-1])
		}
	}
	if d.IntN(5) == 0 {
		return list(inPath, list(oneOf(d, stepList, stepMap)|d.IntN(4)|d.IntN(4)<<6, d.argument(oneOf(d, 'i', 'v'))), q)
	}
	return q
}

// subjects are the kinds of bins, each with its type and module, and the code that reads it.
var subjects = []struct {
	kind   rune
	is     dataType
	module int
	read   byte
}{{'l', typeList, 0, OpCDTRead}, {'m', typeMap, 0, OpCDTRead}, {'b', typeBytes, 1, OpBitsRead}, {'k', typeHLL, 2, OpHLLRead}, {'t', typeText, 3, OpTextRead}}

func (d dice) expression(depth int) any {
	s, changes := oneOf(d, subjects...), d.IntN(2)
	on := oneOf[any](d, binOf(s.is, string(s.kind)), elementOf(s.is), list(exQuote, d.argument('v')), list(oneOf(d, exRemove, exUnknown)))
	switch {
	case depth == 0:
		return on
	case d.IntN(2) == 0:
		return list(exCall, int(s.is), s.module|changes<<6, d.request(s.read+byte(changes), true), oneOf(d, on, d.expression(depth-1)))
	}
	return list(oneOf(d, d.IntN(52), 99+d.IntN(4), exCond), d.expression(depth-1), on, d.expression(depth-1))[:2+d.IntN(3)]
}

func (d dice) operation() (op Op) {
	s := oneOf(d, subjects...)
	switch code := s.read + byte(d.IntN(2)); d.IntN(6) {
	case 0, 1:
		op = onB(oneOf[byte](d, OpExpRead, OpExpWrite), d.expression(2), d.IntN(32))
	case 2:
		path := times(1+d.IntN(2), stepChildren, oneOf[any](d, true, d.expression(1)))
		if d.IntN(2) == 0 {
			kind := (0x18 + d.IntN(24)) | oneOf(d, 0, stepInverted)
			path = append(path, kind, list(d.argument('v'), d.argument('i'), d.argument('i'))[d.IntN(3):])
		}
		op = onB(oneOf[byte](d, OpCDTRead, OpCDTModify), selectInPath, path, d.IntN(12)|selectNoFail, d.expression(1))
	default:
		op = onB(code, d.request(code, false)...)
	}
	op.Name = string(s.kind)
	return op
}

// FuzzWellFormed: no operation panics, writes to what it was given, or leaves a record that could not
// have been written; and reads change nothing.
func FuzzWellFormed(f *testing.F) {
	for seed := range uint64(100) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		d, start := newDice(seed), map[string]value{"keep": integer(1)}
		for _, s := range subjects {
			start[string(s.kind)] = alone(d.argument(s.kind))
		}
		delete(start, string(oneOf(d, subjects...).kind))
		stored := storedRecord(t, start)
		for range 50 {
			op := d.operation()
			given := string(stored) + string(op.Value)
			next, _, code := Apply(stored, []Op{op}, Env{})
			reads := slices.Contains([]byte{OpCDTRead, OpBitsRead, OpHLLRead, OpTextRead, OpExpRead}, op.Code)
			if given != string(stored)+string(op.Value) || code == OK && (!tidy(next) || !Valid(next) || reads && !bytes.Equal(next, stored)) {
				t.Fatalf("%x on %x has made %x", op, stored, next)
			}
			if code == OK {
				stored = next
			}
		}
	})
}
