package kv_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// readTwo reads up to two of the keys "a" to "e" into got.
func readTwo(q *kv.Range, got *string) func() (kv.Rows, error) {
	return func() (rows kv.Rows, _ error) {
		keys := []byte("abcde")
		if q.Reverse {
			slices.Reverse(keys)
		}
		for _, k := range keys {
			switch {
			case !q.Has([]byte{k}):
			case rows.Count == 2:
				rows.Status, rows.Next = kv.Incomplete, []byte{k}
				return rows, nil
			default:
				*got, rows.Count = *got+string(rune(k)), rows.Count+1
			}
		}
		return rows, nil
	}
}

func TestPagesCoverARangeOnceAndCanBeResumed(t *testing.T) {
	for reverse, want := range map[bool]string{false: "ab cd|e|", true: "ed cb|a|"} {
		q, got := &kv.Range{Span: kv.Span{Upper: []byte("z")}, Reverse: reverse}, ""
		for _, err := range q.Pages(readTwo(q, &got)) {
			require.NoError(t, err)
			if got += " "; len(got) > 0 {
				break
			}
		}
		for _, err := range q.Pages(readTwo(q, &got)) {
			require.NoError(t, err)
			got += "|"
		}
		require.Equal(t, want, got)
	}
}

func TestFailedPageEndsTheLoopAndLeavesTheRange(t *testing.T) {
	q := &kv.Range{Span: kv.Span{Upper: []byte("z")}}
	var errs []error
	for _, err := range q.Pages(func() (kv.Rows, error) { return kv.Rows{Status: kv.Incomplete, Next: []byte("b")}, kv.ErrBusy }) {
		errs = append(errs, err)
	}
	require.Equal(t, []error{kv.ErrBusy}, errs)
	require.Empty(t, q.Lower)
}
