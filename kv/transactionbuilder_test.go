package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBuilderRestoresTheCallersOrder(t *testing.T) {
	var b TransactionBuilder
	x, y := []byte("x"), []byte("y")
	b.Do(y, Mutation{Kind: KindGet})
	b.If(x, Condition{Test: IfExists})
	b.If(y, Condition{Test: IfExists})
	b.Do(x, Mutation{Kind: KindPut})
	b.Do(x, Mutation{Kind: KindAdd})
	b.Do(y, Mutation{Kind: KindGet})
	require.NoError(t, b.Check())
	require.Len(t, b.Parts, 2)

	for _, tc := range []struct{ part, index, condition, mutation int }{
		{0, 0, 1, -1}, {1, 0, 0, -1}, {0, 1, -1, 0}, {1, 2, -1, 2}, {1, 3, -1, -1}, {2, 0, -1, -1},
	} {
		v := &Verdict{Part: tc.part, Index: tc.index}
		require.Equal(t, []int{tc.condition, tc.mutation}, []int{b.FailedCondition(v), b.FailedMutation(v)}, "%+v", tc)
	}

	got := func(version uint64) Got { return Got{Exists: true, Record: Record{Version: version}} }
	results := []PartResult{{Got: []Got{got(1), got(3)}}, {Got: []Got{got(2)}}}
	records, ok := b.Records(&Verdict{Results: results})
	require.True(t, ok)
	require.Equal(t, []Got{got(1), got(2), got(3)}, records)
	for _, short := range [][]PartResult{nil, results[:1], {results[1], results[1]}} {
		_, ok := b.Records(&Verdict{Results: short})
		require.False(t, ok)
	}
}
