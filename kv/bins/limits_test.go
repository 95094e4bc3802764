package bins

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func codeOf(stored []byte, ops ...Op) uint8 {
	_, _, code := Apply(stored, ops, Env{})
	return code
}

func TestLargestRecord(t *testing.T) {
	const framing = 1 + 1 + maxName + 1 + 3 // version, name, particle, length
	name := strings.Repeat("n", maxName)
	stored := storedRecord(t, map[string]value{name: bytesOf(make([]byte, MaxBytes-framing)...)})
	require.Len(t, stored, MaxBytes)
	require.True(t, Valid(stored))
	require.Equal(t, TooBig, codeOf(stored, Op{Code: OpAppend, Name: name, Particle: ParticleBytes, Value: []byte{0}}))
}

func TestRecordMayBeLargerBetweenOperations(t *testing.T) {
	large := bytesOf(make([]byte, MaxBytes)...)
	for n, want := range map[int]uint8{headroom: OK, headroom + 1: TooBig} {
		var ops []Op
		for i := range 2 * n { // a value that is replaced counts no more
			ops = append(ops, writeOf(fmt.Sprint(i/2), large))
		}
		require.Equal(t, want, codeOf(nil, append(ops, Op{Code: OpDeleteAll}, writeOf("small", integer(1)))...), n)
	}
}

// The protocol has 16 bits for the number of results.
func TestMostBinsAndResults(t *testing.T) {
	ops, empty := make([]Op, maxBins), textValue("")
	for i := range ops {
		ops[i] = writeOf(strconv.Itoa(i), empty)
	}
	stored, _, code := Apply(nil, ops, Env{})
	require.Equal(t, OK, code)
	more := []Op{writeOf("one more", empty)}
	_, _, status := ApplyWithStatus(stored, more, Env{})
	require.Equal(t, Status{Parameter, SubBinCount}, status)
	_, _, code = Apply(stored, more, Env{Level12: true})
	require.Equal(t, TooBig, code)

	all, one := Op{Code: OpRead}, Op{Code: OpRead, Name: "0"}
	_, results, _ := Apply(stored, []Op{all, all, one}, Env{})
	require.Equal(t, math.MaxUint16, len(results))
	require.Equal(t, TooBig, codeOf(stored, all, all, one, one))
}

func TestUnknownOperationFailsTheWholeRequest(t *testing.T) {
	for _, code := range []byte{0, 6, OpToText + 1, 255} {
		next, results, got := Apply(nil, []Op{writeOf("b", integer(1)), {Code: OpRead}, {Code: code}}, Env{})
		require.Equal(t, Parameter, got, code)
		require.Nil(t, next)
		require.Nil(t, results)
	}
}

// The budget can end anywhere, and many helpers charge it without looking. What succeeds nevertheless must be
// what would have come of a full budget.
func TestShortBudgetFailsOrChangesNothing(t *testing.T) {
	d, failed, passed := newDice(29), 0, 0
	for range 600 {
		start := map[string]value{}
		for _, s := range subjects {
			start[string(s.kind)] = alone(d.argument(s.kind))
		}
		stored, ops := storedRecord(t, start), []Op{d.operation(), {Code: OpRead}}
		try := func(left budget) (*run, uint8) {
			r := &run{scope: scope{left: left}}
			r.rec.decode(stored)
			return r, r.all(ops, false)
		}
		full, code := try(maxWork)
		if code != OK {
			continue
		}
		needed := maxWork - full.left
		for eighths := range budget(9) {
			if r, code := try(needed * eighths / 8); code == OK {
				require.Equal(t, full.results, r.results, "%x", ops[0])
				passed++
			} else {
				failed++
			}
		}
	}
	require.Greater(t, passed, 100)
	require.Equal(t, 8*passed, failed, "nothing is done for less than its price")
}

// Appending and padding stop at MaxBytes, even if the request removes the bin again so that the
// limit of records never sees it.
func TestLargestValueWithinARequest(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": bytesOf(0)})
	for name, growTo := range map[string]func(size int) Op{
		"append": func(size int) Op {
			return Op{Code: OpAppend, Name: "b", Particle: ParticleBytes, Value: make([]byte, size-1)}
		},
		"resize": func(size int) Op { return onB(OpBitsModify, 0, size) },
		"insert": func(size int) Op { return onB(OpBitsModify, 1, size, bytesOf()) },
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, OK, codeOf(stored, growTo(MaxBytes), Op{Code: OpDeleteAll}))
			require.Equal(t, TooBig, codeOf(stored, growTo(MaxBytes+1), Op{Code: OpDeleteAll}))
		})
	}
}

// Each step of a path can pad a list on the way back up. That has to stop with the first list that
// the budget does not cover, not after all of them have been built.
func TestPathStopsFillingListsWhenTheBudgetEnds(t *testing.T) {
	const gap = 1000
	s := scope{left: gap * perElement / 2}
	request := list(inPath, times(maxDepth, stepList|makeFilled, gap), list(1, 0))

	_, _, code := callCDT(&s, value{}, pack(request), true)
	require.Equal(t, Parameter, code)
	require.Greater(t, s.left, budget(-gap*perElement), "only one list was filled")
}
