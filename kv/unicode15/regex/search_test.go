package regex

import (
	"math"
	"math/rand/v2"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The sum of the work decides outcomes, so it is the same with every compiler, and never changes.
func TestSearchFindsWhatTheLibraryFinds(t *testing.T) {
	random := rand.NewPCG(5, 6)
	all := slices.Concat(pieces, widePieces, strings.Fields(`$ (?m) \B a* .* .*? (|a) \[AZ\] [AZ] \x{fffd} \x{d800}`))
	var work Work
	for i := range 3000 {
		source := ""
		for range 1 + i%5 {
			source += all[random.Uint64()%uint64(len(all))]
		}
		p, err := ParseMetered(source, syntax.Perl|syntax.Flags(i%2)*syntax.FoldCase, &work)
		if err != nil {
			continue
		}
		re, err := p.Compile()
		require.NoError(t, err, source)
		for _, sample := range [][]byte{nil, []byte(text), []byte("aa\nЯk [AZ]\xff")} {
			want := noMatch
			if match := re.FindIndex(sample); match != nil {
				want = match[1]
			}
			s := p.newSearch(sample, math.MaxInt64)
			require.Equal(t, want, s.from(0), "%s in %q", source, sample)
			found, spent := p.MatchWithin(sample, math.MaxInt64)
			require.Equal(t, want != noMatch, found, "%s in %q", source, sample)
			work += spent + p.WorkToFind(sample, 3, math.MaxInt64)
		}
	}
	require.Equal(t, Work(263098348), work)
}

func TestSearchStopsAtItsLimit(t *testing.T) {
	const limit = 1_000_000
	p, err := Parse(`(a?b?){100}c`, syntax.Perl)
	require.NoError(t, err)
	long := []byte(strings.Repeat("a", 100_000))
	_, matching := p.MatchWithin(long, limit)
	for _, work := range []Work{matching, p.WorkToFind(long, 1, limit)} {
		require.Greater(t, work, Work(limit))
		require.Less(t, work, Work(limit*1.1))
	}
}

func TestAnchoredPatternWithManyBranchesCompilesCheaply(t *testing.T) {
	source := "^"
	for i := range rune(60) {
		source += string(0x4e00+2*i) + "?"
	}
	p, err := Parse(source+"$", syntax.Perl)
	require.NoError(t, err)
	var re *regexp.Regexp
	require.Less(t, testing.AllocsPerRun(1, func() { re, err = p.Compile() }), 1500.0)
	require.NoError(t, err)
	require.True(t, re.MatchString("\u4e00\u4e04"))
	require.False(t, re.MatchString("\u4e04\u4e00"))
}
