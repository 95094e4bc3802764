package transfer

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// pickEach joins one random element of each list.
func pickEach(random *rand.Rand, lists ...[]string) string {
	var text strings.Builder
	for _, list := range lists {
		text.WriteString(list[random.IntN(len(list))])
	}
	return text.String()
}

func TestISOTimesAreParsedLikeAllOthers(t *testing.T) {
	random := seed.Rand(t)
	form := regexp.MustCompile(`^\d{4}-\d\d-\d\d([T ][\d:.]+Z?)?$`)
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	shortcuts := 0
	for range 20_000 {
		text := pickEach(random, []string{"2031-", "2032-", "0000-", "0001-", "231-", "2031/"},
			[]string{"03-30", "10-26", "02-29", "01-01", "13-01", "1-01", "01-1", "01-011"})
		if random.IntN(5) > 0 {
			text += pickEach(random, []string{" ", "T", " ", "T", "t", "  "}, []string{"02", "2", "00", "23", "24", ""},
				[]string{":30:00", ":59:59", ":00:00", ":30", ":59:60", ":5:00", ""},
				[]string{"", "", "", ".5", ".1234567891", ".", ",5", "Z", ".5Z", "+02:00"})
		}
		require.Equal(t, form.MatchString(text), isLocalISOTime([]byte(text)), text)
		want, wantZoned, wantErr := parseAnyTime(unixTime, text, berlin, "")
		got, zoned, err := parseTimeWith(unixTime, text, berlin, "")
		require.Equal(t, fmt.Sprint(want, wantZoned, wantErr), fmt.Sprint(got, zoned, err), text)
		if _, ok := parseLocalISOTime(text, berlin); ok {
			shortcuts++
		}
	}
	require.Greater(t, shortcuts, 100)
}

var (
	someNames  = []string{`"a"`, `"b"`, `"c"`, `"\u0061"`, `"é"`, `""`, `"q\""`, `"\ud800"`}
	someValues = []string{
		`1`, `-0.50e+3`, `true`, `null`, `"x"`, `"}\"]\\"`, `"\ud83d\udce6"`, `"\ud83d"`, "\"東京\u2028<\"", `"\\u"`,
		`[1, "]"]`, `{ "a": 1 }`, `{"a":1,"a":2}`,
	}
)

func TestCompactValuesAreThoseOfTheLibrary(t *testing.T) {
	for _, value := range append(someValues, "\"\xff\"") {
		want, wantErr := jsontext.AppendFormat(nil, value, jsontext.PreserveRawStrings(true))
		got, err := appendCompact(nil, []byte(value), !strings.Contains(value, "\xff"))
		require.Equal(t, fmt.Sprintf("%q %v", want, wantErr), fmt.Sprintf("%q %v", got, err), value)
	}
}

func TestJSONRowsDoNotDependOnEarlierRows(t *testing.T) {
	random, o := seed.Rand(t), Options{HashKey: "id", Document: true}
	var file strings.Builder
	var want []string
	for i := range 2000 {
		line := `{"id":1`
		for n := range random.IntN(4) {
			line += pickEach(random, []string{",", " , "}, someNames[n:n+1+random.IntN(5)], []string{":"}, someValues)
		}
		file.WriteString(line + "}\n")
		alone, _ := outcome(strings.NewReader(line+"}"), o)
		want = append(want, strings.Replace(alone, "line 1:", fmt.Sprintf("line %d:", i+1), 1))
	}
	got, _ := outcome(strings.NewReader(file.String()), o)
	require.Equal(t, want, strings.Split(got, " | "))
}

func TestFramerResumesAtEveryByte(t *testing.T) {
	document := []byte(`{"a":[` + strings.Join(someValues, ",") + `]}`)
	for cut := range len(document) {
		var f jsonFramer
		first, done := f.scan(document[:cut])
		require.False(t, done, cut)
		rest, done := f.scan(append(bytes.Clone(document[cut:]), `{"b":1}`...))
		require.True(t, done, cut)
		require.Equal(t, len(document), first+rest, cut)
	}
}

func TestSpoolReturnsAnyRange(t *testing.T) {
	random := seed.Rand(t)
	var s Spool
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	var all []byte
	for i := 0; len(all) < 3*spoolMemory; i++ {
		part := bytes.Repeat(fmt.Append(nil, i, " "), random.IntN(spoolMemory/8))
		_, err := s.Write(part)
		require.NoError(t, err)
		all = append(all, part...)
		from := random.IntN(len(all) + 1)
		got, err := io.ReadAll(io.NewSectionReader(&s, int64(from), int64(len(all))))
		require.NoError(t, err)
		require.True(t, bytes.Equal(all[from:], got), "from %d of %d", from, len(all))
	}
}
