package bins

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// These are the bytes that clients send, not those of this package's own encoder.
func TestExpressionsAsClientsEncodeThem(t *testing.T) {
	stored := storedRecord(t, map[string]value{"i": integer(5), "s": textValue("Abc"), "l": listOf(1, 2, 3), "m": alone(pairs{"x", pairs{"b", 8}})})
	for encoded, want := range map[string]any{
		"9301935102a16905":                               true,             // i = 5
		"93109303935102a1690593029252a17300":             false,            // i > 5 and s exists
		"927e9201a20378":                                 list(1, "x"),     // a quoted list
		"940702a45e612e2a935103a173":                     true,             // s matches ^a.*, ignoring case
		"9301957f02009110935104a16c03":                   true,             // the size of l is 3
		"957f020093ccff9222a20378936107a20362935105a16d": 8,                // m[x][b]
		"947da1789314935102a169019301927ca17806":         true,             // let x = i + 1 in x = 6
		"947b9303935102a16905a403626967a603736d616c6c":   "small",          // if i > 5 "big" else "small"
		"957f04409401090000935104a16c":                   list(1, 2, 3, 9), // l with 9 appended
	} {
		b, err := hex.DecodeString(encoded)
		require.NoError(t, err)
		next, results, code := Apply(stored, []Op{{Code: OpExpRead, Name: "no bin", Value: pack(list(raw(string(b)), 0))}}, Env{})
		require.Equal(t, OK, code, encoded)
		require.Equal(t, []Result{{0, "no bin", alone(want).particle, alone(want).data}}, results, encoded)
		require.Equal(t, stored, next)
		for n := range b {
			_, valid := compile(b[:n:n], new(maxWork))
			require.False(t, valid, "%d bytes of %s", n, encoded)
		}
	}
}

func TestRelationsAgainstModel(t *testing.T) {
	d := newDice(26)
	for range 400 {
		a, b := d.value(2), d.value(2)
		order := modelCompare(a, b)
		for i, want := range list(order == 0, order != 0, order > 0, order >= 0, order < 0, order <= 0) {
			if fmt.Sprintf("%T", a) != fmt.Sprintf("%T", b) {
				want = Parameter
			}
			requireExpressions(t, nil, list(exEq+i, list(exQuote, a), list(exQuote, b)), want)
		}
		among := d.values(5, 1)
		requireExpressions(t, flagged(among, oneOf[byte](d, 0, ordered)), list(exIn, list(exQuote, a), binOf(typeList, "b")), has(among, a))
	}
}

func TestBitFunctionsAgainstDigits(t *testing.T) {
	d := newDice(27)
	word := func(digits string) int { return int(fromDigits(digits).integer()) }
	for by := range 64 {
		a, b, zeros := d.digits(64), d.digits(64), strings.Repeat("0", by)
		requireExpressions(t, nil,
			list(32, word(a), word(b)), word(zip(a, b, "0001")),
			list(33, word(a), word(b)), word(zip(a, b, "0111")),
			list(34, word(a), word(b), -1), word(zip(a, b, "1001")),
			list(35, word(a)), word(zip(a, a, "1000")),
			list(36, word(a), by), word(a[by:]+zeros),
			list(37, word(a), by), word(zeros+a[:64-by]),
			list(38, word(a), by), word(strings.Repeat(a[:1], by)+a[:64-by]),
			list(39, word(a)), strings.Count(a, "1"),
			list(40, word(a), true), strings.Index(a, "1"),
			list(40, word(a), false), strings.Index(a, "0"),
			list(41, word(a), true), strings.LastIndex(a, "1"),
			list(41, word(a), false), strings.LastIndex(a, "0"),
		)
	}
}

// For every function with fixed arguments: an absent bin in any place makes it unknown, and a wrong type or
// number of arguments is refused before a record is looked at.
func TestSignaturesOfFunctions(t *testing.T) {
	for _, c := range []struct {
		call []any
		want any
	}{
		{list(exLt, "a", "b"), true},
		{list(exNot, true), false},
		{list(exPow, 9.0, 0.5), 3.0},
		{list(exLog, 16.0, 4.0), 2.0},
		{list(exMod, -7, 3), -1},
		{list(27, -2), 2},
		{list(28, -1.5), -2.0},
		{list(29, -1.5), -1.0},
		{list(30, -1.9), -1},
		{list(31, 3), 3.0},
		{list(35, 0), -1},
		{list(36, 1, 4), 16},
		{list(39, 7), 3},
		{list(40, 1, true), 63},
		{list(101, pairs{1, "b", 2, "a"}), list(1, 2)},
		{list(102, pairs{1, "b", 2, "a"}), list("b", "a")},
	} {
		last := len(c.call) - 1
		requireExpressions(t, nil, c.call, c.want, c.call[:last], Parameter, append(slices.Clone(c.call), c.call[last]), Parameter)
		for i := 1; i <= last; i++ {
			with := func(arg any) any { return slices.Replace(slices.Clone(c.call), i, i+1, arg) }
			absent := binOf(alone(c.call[i]).operand().is, "absent")
			requireExpressions(t, nil, with(absent), NotApplicable, with(list(exUnknown)), NotApplicable, with(bytesOf(1)), Parameter)
		}
	}
}

func TestBinIsKnownUnderItsOwnTypeOnly(t *testing.T) {
	byType := list(nil, true, 1, "a", list(1), pairs{1, 1}, bytesOf(1), 1.5, shape("Point", "[1,2]"), newSketch(4, 0).value())
	particles := []int{0, 17, 1, 3, 20, 19, 4, 2, 23, 18}
	for own, v := range byType {
		requireExpressions(t, v, list(82, plain("b")), particles[own])
		for asked := 1; asked < len(byType); asked++ {
			var want any = NotApplicable
			if asked == own {
				want = v
			}
			requireExpressions(t, v, list(exBin, asked, plain("b")), want)
		}
	}
}

// One compiled filter serves all records of a scan, on several goroutines.
func TestFilterKeepsNoStateBetweenRecords(t *testing.T) {
	f, code := NewFilter(pack(list(exLet, plain("x"), list(exMod, binOf(typeInteger, "n"), 2), list(exEq, list(exVar, plain("x")), 1))))
	require.Equal(t, OK, code)
	var wg sync.WaitGroup
	var matched [4]int
	for n := range matched {
		stored := storedRecord(t, map[string]value{"n": integer(int64(n))})
		wg.Go(func() {
			for range 100 {
				if f.Match(stored, Env{}) && !f.Match(stored[:len(stored)-1], Env{}) {
					matched[n]++
				}
			}
		})
	}
	wg.Wait()
	require.Equal(t, [4]int{0, 100, 0, 100}, matched)
}
