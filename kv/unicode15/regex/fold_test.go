package regex

import (
	"hash/crc32"
	"math/rand/v2"
	"regexp/syntax"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var widePieces = strings.Fields(`[A-߿] [A-߿]a|[A-߿] [а-я] [а-я]k|[а-пА-Вр-я] [а-я]a|(?:[а-п]|[р-я]) [A-zé] [Ā-ſ\d]
	[[:upper:]ƀ-ɥ] [^A-ɥ] [\0-\777] [A-߿\W\d] [я-а] [(?i-m)] \(?i) \Q(?i)\E é k . | | * + ? {2} {0} { (?i) (?-i) (?i: (?i-)
	( ) [ ] - \ ^`)

// The checksum is of package regexp in Go 1.26, as in TestPatternsAreFrozen.
func TestWideRangesAreFrozen(t *testing.T) {
	random := rand.NewPCG(3, 4)
	allFlags := []syntax.Flags{syntax.Perl, syntax.Perl | syntax.FoldCase, syntax.FoldCase, syntax.FoldCase | syntax.PerlX}
	var sum uint32
	for i := range 2000 {
		source, flags := "", allFlags[i%len(allFlags)]
		for range 1 + i%5 {
			source += widePieces[random.Uint64()%uint64(len(widePieces))]
		}
		got := describe(Parse(source, flags))
		if isReference {
			require.Equal(t, describe(parseByLibrary(source, flags)), got, "%s with flags %d", source, flags)
		}
		sum = crc32.Update(sum, crc32.IEEETable, []byte(got))
	}
	require.Equal(t, uint32(0xf1879a3e), sum)
}

func TestTheParserFoldsNoWideRange(t *testing.T) {
	w := rewriter{rest: `(?i)[A-zA-z]`, flags: syntax.Perl}
	rewritten, exactCase := w.rewrite()
	require.Equal(t, `(?U)[A-zA-z]`, exactCase)
	require.Equal(t, `(?i)(?:[\x{41}-\x{43}]|(?-i)[\x{41}-\x{7a}\x{17f}-\x{17f}\x{212a}-\x{212a}])`, rewritten)
}
