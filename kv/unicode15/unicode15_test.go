package unicode15

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/cases"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"

	"github.com/arionkv/arion/test/skip"
)

// samples has every code point below end. Those in the two planes with case and accents also stand beside sigmas and
// accents. Long texts put such neighbours at the ends of the libraries' buffers.
func samples(end rune, yield func(string)) {
	var rest strings.Builder
	for r := range end {
		if r < 0x20000 {
			yield(strings.ReplaceAll("AΣ# AΣ#A #Σ A#Σ a#\u0323 a\u0301# #\u0307 ##", "#", string(r)))
		} else {
			rest.WriteRune(r)
		}
	}
	yield(rest.String())
	alphabet := []rune("ΣΣΣΟσς a.'İȺẞ\u0295\u0301\u0323\u0345\u0897\ua7cb\U0001171e\U00010d50\U000105d2\u0307\u1100\u1161")
	random := rand.NewPCG(1, 2)
	for range 500 {
		text := make([]rune, 400)
		for i := range text {
			text[i] = alphabet[random.Uint64()%uint64(len(alphabet))]
		}
		yield(string(text))
	}
}

func TestTextsOfAllCodePoints(t *testing.T) {
	skip.IfShort(t)
	checkTexts(t, unicode.MaxRune+1, map[string]uint32{
		"upper": 0x8da06e78, "lower": 0xa81e02fb, "fold": 0xc431ea56,
		"NFC": 0xa54afe27, "NFD": 0x55806662, "quote": 0x5d9a389f,
	})
}

func TestTextsOfTheFirstCodePoints(t *testing.T) {
	skip.IfShort(t)
	checkTexts(t, 0x2000, map[string]uint32{
		"upper": 0x990fb7fd, "lower": 0x5eb9ef6a, "fold": 0xd2f45699,
		"NFC": 0x09b7268d, "NFD": 0x52c7c7b4, "quote": 0x257f8887,
	})
}

// The checksums are of the libraries of Go 1.26, as this check proves when that compiler runs it. They never change.
func checkTexts(t *testing.T, end rune, want map[string]uint32) {
	checksum := func(f func(string) string) (sum uint32) {
		samples(end, func(text string) { sum = crc32.Update(sum, crc32.IEEETable, []byte(f(text))) })
		return sum
	}
	for name, c := range map[string]struct{ frozen, library func(string) string }{
		"upper": {Upper, cases.Upper(language.Und).String},
		"lower": {Lower, cases.Lower(language.Und).String},
		"fold":  {Fold, cases.Fold().String},
		"NFC":   {NFC, norm.NFC.String},
		"NFD":   {NFD, norm.NFD.String},
		"quote": {Quote[string], strconv.Quote},
	} {
		assert.Equal(t, want[name], checksum(c.frozen), name)
		if unicode.Version == "15.0.0" {
			assert.Equal(t, want[name], checksum(c.library), "%s by the library", name)
		}
	}
}

func TestClassesOfAllCodePoints(t *testing.T) {
	checksum := func(classes ...func(rune) bool) uint32 {
		bits := make([]byte, unicode.MaxRune+1)
		for r := range bits {
			for i, has := range classes {
				if has(rune(r)) {
					bits[r] |= 1 << i
				}
			}
		}
		return crc32.ChecksumIEEE(bits)
	}
	const want uint32 = 0x206f43c6
	assert.Equal(t, want, checksum(IsLetter, IsDigit, IsLower, IsUpper, IsControl, IsSpace, IsOther))
	if unicode.Version == "15.0.0" {
		assert.Equal(t, want, checksum(unicode.IsLetter, unicode.IsDigit, unicode.IsLower, unicode.IsUpper,
			unicode.IsControl, unicode.IsSpace, func(r rune) bool { return unicode.Is(unicode.C, r) }))
	}
	assert.Equal(t, uint32(0x80bb03ae), crc32.ChecksumIEEE(fmt.Append(nil, namedClasses, withOtherCase)))
}

// Parsers trim spaces and compare words with ASCII keywords through package strings, and patterns leave the letters
// that have always had another case to package regexp. A compiler that changes either must not be called tested.
func TestWhatIsLeftToTheCompiler(t *testing.T) {
	var facts []byte
	for r := range unicode.MaxRune + 1 {
		becomesASCII := min(unicode.ToLower(r), unicode.ToUpper(r)) <= unicode.MaxASCII
		if HasOtherCase(r) || becomesASCII || unicode.IsSpace(r) {
			facts = fmt.Appendln(facts, r, unicode.SimpleFold(r), becomesASCII, unicode.IsSpace(r))
		}
	}
	require.Equal(t, uint32(0xc41d0db6), crc32.ChecksumIEEE(facts))
}

func TestLaterLettersAreUnknown(t *testing.T) {
	require.Equal(t, "ɤSS", Upper("ɤß"))
	require.Equal(t, "οδος \ua7cb", Lower("ΟΔΟΣ \ua7cb"))
	require.False(t, IsLetter(0x2ebf0))
	require.Equal(t, `"é\U0002ebf0\xff\"\n"`, Quote("é\U0002ebf0\xff\"\n"))
}
