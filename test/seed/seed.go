// Package seed gives random tests the same inputs in every run, so that they fail for a change and not by luck.
package seed

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
)

// Rand returns a generator that depends on the test's name and on ARION_SEED, which is a number or "random".
// The default is 1. The generator is not safe for concurrent use.
func Rand(tb testing.TB) *rand.Rand {
	tb.Helper()
	text := cmp.Or(os.Getenv("ARION_SEED"), "1")
	seed, err := strconv.ParseUint(text, 10, 64)
	if text == "random" {
		seed = rand.Uint64()
	} else if err != nil {
		tb.Fatalf(`ARION_SEED is %q: want a number or "random"`, text)
	}
	tb.Logf("repeat with ARION_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(tb.Name())))))
}

// Sample returns n of the cases, chosen by the seed and by their names. Unlike a shuffle, it keeps its choice if the
// list gains or loses other cases, as a list of operations that were observed in a concurrent run may.
func Sample[T fmt.Stringer](tb testing.TB, cases []T, n int) []T {
	tb.Helper()
	salt := Rand(tb).Uint64()
	rank := func(c T) string {
		sum := sha256.Sum256(fmt.Append(nil, salt, " ", c))
		return string(sum[:])
	}
	ranked := slices.SortedFunc(slices.Values(cases), func(a, b T) int { return cmp.Compare(rank(a), rank(b)) })
	return ranked[:min(n, len(ranked))]
}
