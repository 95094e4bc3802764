package regex

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

// isReference tells that this compiler's own results are the frozen ones.
const isReference = unicode.Version == "15.0.0"

const text = "aAkK\u212a ɤɤ\ua7cbaɤAƛ\ua7dc\u0390\u1fd3\ufb05\ufb06ʕι\u0345-]\n1" +
	"\U00010d50\U00010d70\U0002ebf0\U00040000\U00040001"

func parseByLibrary(source string, flags syntax.Flags) (*Parsed, error) {
	tree, err := syntax.Parse(source, flags)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(tree.Simplify())
	return &Parsed{Program: program, tree: tree}, err
}

// describe returns the code points of each step of a pattern, and its matches.
func describe(p *Parsed, err error) string {
	if err != nil {
		return "invalid"
	}
	var steps [][]rune
	for _, step := range p.Program.Inst {
		steps = append(steps, step.Rune)
	}
	re, err := p.Compile()
	if err != nil {
		return "invalid"
	}
	return fmt.Sprint(re.FindAllStringSubmatchIndex(text, -1), steps)
}

var pieces = strings.Fields(
	`a A k ɤ ɤ \x{a7cb} \633 \x{390} \x{1fd3} ﬅ \x{10d50} \x{40000} \x41 . | | | * +? {2} ^ \b \w
	(?i) (?-i) (?i:ɤa) (a|ɤ) (?P<n>(?i)ƛ) ( ) [ [^ ] ] - \] \Qɤ[\E \Q [ɤ\x{a7cb}] [^ɤ] [ɣ-ɥ] []ɤ-] [[:upper:]ƛ]
	[\x{a7c0}-\x{a7ff}] [\x{3ffff}-\x{40001}] \p{Lu} \P{Ll} \p{^Greek} \p{LC} \p{Zl} \P{Any} [\p{Lt}a] [^\p{Lu}ɤ\d]
	\p{Old_Italic} \p{Garay}`,
)

// The checksum is of package regexp in Go 1.26, as this test proves when that compiler runs it. It never changes.
func TestPatternsAreFrozen(t *testing.T) {
	random := rand.NewPCG(1, 2)
	allFlags := []syntax.Flags{syntax.Perl, syntax.Perl | syntax.FoldCase, syntax.POSIX, syntax.FoldCase | syntax.PerlX}
	var sum uint32
	for i := range 6000 {
		source, flags := "", allFlags[i%len(allFlags)]
		for range 1 + i%7 {
			source += pieces[random.Uint64()%uint64(len(pieces))]
		}
		got := describe(Parse(source, flags))
		if isReference {
			require.Equal(t, describe(parseByLibrary(source, flags)), got, "%s with flags %d", source, flags)
		}
		sum = crc32.Update(sum, crc32.IEEETable, []byte(got))
	}
	require.Equal(t, uint32(0xd62cc477), sum)
}

func TestNamedClassesAreFrozen(t *testing.T) {
	names := []string{"Any", "Assigned", "ASCII", "l-c", "GREEK", "Upper case letter"}
	names = slices.AppendSeq(names, maps.Keys(unicode.Categories))
	names = slices.AppendSeq(names, maps.Keys(unicode.CategoryAliases))
	names = slices.AppendSeq(names, maps.Keys(unicode.Scripts))
	slices.Sort(names)
	var sum uint32
	for _, name := range names {
		source := `\p{` + name + `}(?i)\p{` + name + `}`
		got := describe(Parse(source, syntax.Perl))
		if isReference {
			require.Equal(t, describe(parseByLibrary(source, syntax.Perl)), got, name)
		}
		if got != "invalid" {
			sum = crc32.Update(sum, crc32.IEEETable, []byte(name+got))
		}
	}
	require.Equal(t, uint32(0x4f8daf15), sum)
}

func TestDeepPatternsEndAlike(t *testing.T) {
	for repetitions, valid := range map[int]bool{973: true, 974: false, 998: false} {
		got := describe(Parse("(aɤ)"+strings.Repeat("?", repetitions), syntax.FoldCase))
		require.Equal(t, valid, got != "invalid", repetitions)
	}
}

func TestTemplate(t *testing.T) {
	re := regexp.MustCompile(`(?P<n>x)`)
	for template, want := range map[string]string{
		"$n ${n}é $1 $né": "x xé x ",
		"$$n $ ${n ${} $": "$n $ ${n ${} $",
		"$n\U0002ebf0":    "x\U0002ebf0",
		"${\U0002ebf0}":   "${\U0002ebf0}",
	} {
		require.Equal(t, want, re.ReplaceAllString("x", Template(template)), template)
	}
}

func FuzzParse(f *testing.F) {
	for _, piece := range pieces {
		f.Add(piece + "é")
	}
	f.Fuzz(func(t *testing.T, source string) {
		source = source[:min(len(source), maxRewrittenHeight)]
		for _, flags := range []syntax.Flags{syntax.Perl, syntax.FoldCase} {
			got, library := describe(Parse(source, flags)), describe(parseByLibrary(source, flags))
			if isReference || library == "invalid" {
				require.Equal(t, library, got)
			}
		}
	})
}
