package bins

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// wellFormed has a request with all its arguments for each way of reading them. The first so many
// arguments are required.
func wellFormed(t *testing.T) []wellFormedRequest {
	l, m, b, k := list(1, 2, 3), pairs{1, 2}, bytesOf(1, 2, 3), sketchOf(t, 6, 0, 0, 5)
	return []wellFormedRequest{
		{OpCDTRead, l, list(18, 0, 1), 1},
		{OpCDTRead, l, list(20, returnCount, 1), 2},
		{OpCDTRead, l, list(21, returnCount, 1), 2},
		{OpCDTRead, l, list(23, returnCount, list(1)), 2},
		{OpCDTRead, l, list(25, returnCount, 1, 2), 2},
		{OpCDTRead, l, list(27, returnCount, 1, 0, 1), 3},
		{OpCDTRead, list("a"), list(28, "-"), 0},
		{OpCDTRead, m, list(97, returnCount, 1), 2},
		{OpCDTRead, m, list(107, returnCount, list(1)), 2},
		{OpCDTRead, m, list(109, returnCount, 1, 0, 1), 3},
		{OpCDTRead, list(l), list(inPath, list(stepList, 0), list(16)), 2},
		{OpCDTRead, l, list(selectInPath, list(stepList, 0), selectValues), 2},
		{OpCDTModify, l, list(selectInPath, list(stepList, 0), selectChange|selectNoFail, 5), 3},
		{OpCDTModify, l, list(0, 1), 1},
		{OpCDTModify, l, list(1, 9, 0, 0), 1},
		{OpCDTModify, l, list(2, l, 0, 0), 1},
		{OpCDTModify, l, list(3, 0, 9, 0), 2},
		{OpCDTModify, l, list(4, 0, l, 0), 2},
		{OpCDTModify, l, list(9, 0, 9, 0), 2},
		{OpCDTModify, l, list(12, 0, 1, 0, 0), 1},
		{OpCDTModify, l, list(13, 0), 0},
		{OpCDTModify, m, list(67, 5, 6, 0, 0), 2},
		{OpCDTModify, m, list(68, m, 0, 0), 1},
		{OpCDTModify, m, list(73, 1, 1, 0), 2},
		{OpBitsRead, b, list(50, 0, 8), 2},
		{OpBitsRead, b, list(52, 0, 8, true), 3},
		{OpBitsRead, b, list(54, 0, 8, 1), 2},
		{OpBitsRead, b, list(55, 0, 1, 0), 0},
		{OpBitsModify, b, list(0, 5, 0, 0), 1},
		{OpBitsModify, b, list(1, 0, b, 0), 2},
		{OpBitsModify, b, list(2, 0, 1, 0), 2},
		{OpBitsModify, b, list(3, 0, 8, b, 0), 3},
		{OpBitsModify, b, list(7, 0, 8, 0), 2},
		{OpBitsModify, b, list(8, 0, 8, 1, 0), 3},
		{OpBitsModify, b, list(10, 0, 8, 1, 0, 0), 3},
		{OpBitsModify, b, list(12, 0, 8, 1, 0), 3},
		{OpHLLRead, k, list(52, list(k)), 1},
		{OpHLLRead, k, list(56, l), 1},
		{OpHLLModify, k, list(0, 6, 0, 0), 0},
		{OpHLLModify, k, list(1, l, 6, 0, 0), 1},
		{OpHLLModify, k, list(2, list(k), 0), 1},
		{OpHLLModify, k, list(4, 5), 1},
		{OpTextRead, "abc", list(1, 0, 1), 1},
		{OpTextRead, "abc", list(3, "a", 1), 1},
		{OpTextRead, "abc", list(16, "a", 0), 1},
		{OpTextModify, "abc", list(50, 0, "x", 0), 2},
		{OpTextModify, "abc", list(52, list("x"), 0), 1},
		{OpTextModify, "abc", list(63, 5, "x", 0), 2},
		{OpTextModify, "abc", list(66, list("a", "b"), 0, 0), 1},
		{OpExpRead, nil, list(1, 0), 0},
		{OpExpWrite, nil, list(1, 0), 0},
	}
}

type wellFormedRequest struct {
	code     byte
	bin      any
	request  []any
	required int
}

func (c wellFormedRequest) answer(t *testing.T, request []byte) uint8 {
	_, _, code := attempt(t, c.bin, Op{Code: c.code, Name: "b", Value: request})
	return code
}

func TestRequiredArgumentsAreNotTakenForZero(t *testing.T) {
	for _, c := range wellFormed(t) {
		require.Equal(t, OK, c.answer(t, pack(c.request)), "%v", c)
		require.Equal(t, OK, c.answer(t, pack(c.request[:1+c.required])), "%v", c)
		for n := range 1 + c.required {
			// The missing ones follow in the message, but outside of the list.
			short := append(pack(c.request[:n]), pack(c.request[n:])[1:]...)
			require.Equal(t, Parameter, c.answer(t, short), "%d items of %v", n, c)
		}
	}
}

// A string without its type byte is sound MessagePack, but fits nowhere.
func TestBadArgumentIsNoticedInEveryPlace(t *testing.T) {
	for _, c := range wellFormed(t) {
		for i := range c.request {
			request := slices.Clone(c.request)
			request[i] = plain("bad")
			require.Equal(t, Parameter, c.answer(t, pack(request)), "item %d of %v", i, c)
		}
	}
}

func TestRequestThatIsCutShortIsRefused(t *testing.T) {
	for _, c := range wellFormed(t) {
		whole := pack(c.request)
		for n := range whole {
			require.Equal(t, Parameter, c.answer(t, whole[:n:n]), "%d bytes of %v", n, c)
		}
	}
}

func TestGoodElementDoesNotMakeUpForABadOne(t *testing.T) {
	k := sketchOf(t, 4, 0, 0, 5)
	requireExamples(t, OpTextModify, []example{
		{"a", list(52, list(1, "b")), Parameter},
		{"a", list(54, list("a", 1)), Parameter},
	})
	requireExamples(t, OpHLLRead, []example{
		{k, list(52, list(1, k)), Parameter},
		{k, list(52, list(bytesOf(k.data[1:]...), k)), Parameter},
	})
}

// Opcodes index tables, some of which have gaps.
func TestUnknownOpcodesAreRefused(t *testing.T) {
	for code, unknown := range map[byte][]int{
		OpCDTRead: {14, 41, 101, 127, 128}, OpCDTModify: {14, 71, 128},
		OpBitsRead: {49, 56}, OpBitsModify: {13, 50},
		OpHLLRead: {49, 57}, OpHLLModify: {5, 50},
		OpTextRead: {17, 50}, OpTextModify: {49, 69},
	} {
		for _, number := range append(unknown, -1, math.MinInt64, math.MaxInt64) {
			requireExamples(t, code, []example{{nil, list(number, 0, 0), Parameter}})
		}
	}
	for _, number := range list(-1, 10, 128, math.MaxInt64, "text") {
		requireExpressions(t, nil, list(number), Parameter)
	}
}

// Opcode 0 would be the length of the text.
func TestGoodPathDoesNotMakeUpForAMissingOpcode(t *testing.T) {
	requireExamples(t, OpTextRead, []example{{list("a"), list(inPath, list(stepList, 0), list()), Parameter}})
}

// A count of 2^64-1 is read as -1.
func TestNegativeCountMeansAll(t *testing.T) {
	requireExamples(t, OpCDTRead, []example{{list(1, 2, 3), list(24, returnValue, 1, -1), list(2, 3)}})
}
