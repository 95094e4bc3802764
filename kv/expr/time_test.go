package expr

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/timemodel"
)

func timeText(f function, text string) string {
	return string(f.apply(textOf([]byte(text)), nil).data)
}

func TestTimestampGrammar(t *testing.T) {
	for text, want := range map[string]string{
		"2031-03-02T10:00:00Z":                                 "2031-03-02T10:00:00.000000000Z",
		"2031-03-02t10:00z":                                    "2031-03-02T10:00:00.000000000Z",
		"2031-03-02 10:00:01,5 UTC":                            "2031-03-02T10:00:01.500000000Z",
		"2031-03-02 00:10 +0230":                               "2031-03-01T21:40:00.000000000Z",
		"2031-03-02T23:59:59.9999999999-23:59":                 "2031-03-03T23:58:59.999999999Z",
		"2000-02-29T00:00-01":                                  "2000-02-29T01:00:00.000000000Z",
		"0000-01-01":                                           "0000-01-01T00:00:00.000000000Z",
		"9999-12-31T23:59:59":                                  "9999-12-31T23:59:59.000000000Z",
		"2031-03-02T10:00:00." + strings.Repeat("1", 43) + "Z": "2031-03-02T10:00:00.111111111Z",
	} {
		require.Equal(t, want, timeText(functionTime, text), text)
		require.True(t, isFormerTime([]byte(text)), text)
	}
	for _, text := range []string{
		"2031-03-02 16:00:00 +0000 UTC", "2031-03-02 17:00:00 +0100 CET m=+0.000012345", "2031-03-02 21:45:00 +0545 +0545",
		"2031-03-02 13:00:00 -0300 -03", "2031-03-02 16:00:00 GMT", "2031-03-02T08:00-08:00[America/Los_Angeles]",
		"2031-03-02T16:00:00Z[UTC]", "2031-03-02T17:00:00+01:00[!Europe/Oslo][u-ca=iso8601]", "2031-03-02 16:53:28+00:53:28",
		"2031-03-02T16:00:00." + strings.Repeat("0", 44) + "Z",
	} {
		require.Equal(t, "2031-03-02T16:00:00.000000000Z", timeText(functionTime, text), text)
		require.False(t, isFormerTime([]byte(text)), text)
	}
	for _, text := range []string{
		"", "2031-03", "2031-03-02T", "2031-03-02T10", "2031-03-02T10:00:", "2031-03-02T10:00:0", "2031-03-02T10:00.5",
		"2031-03-02T10:00:00.", "2031-03-02T10:00:00.Z", "2031-03-02T10:00:00 ", "2031-03-02T10:00:00  Z", "1900-02-29",
		"2031-04-31", "2031-00-10", "2031-13-01", "2031-01-00", "2031-03-02T24:00", "2031-03-02T10:60", "2031/03/02",
		"2031-03-02T23:59:60Z", "2031-03-02T10:00+24", "2031-03-02T10:00+01:60", "2031-03-02T10:00+1", "2031-01-xx",
		"2031-03-02T10:00+01:", "2031-03-02T10:00utc", "2031-03-02_10:00", "0000-01-01T00:00+01", "9999-12-31T23:00-01",
		"2031-03-02T10:00:00." + strings.Repeat("1", 109) + "Z", "2031-03-02T10:00[Europe/Oslo]", "2031-03-02 10:00 PST",
	} {
		require.Empty(t, timeText(functionTime, text), text)
	}
	require.Empty(t, timeText(functionWeek, "0000-01-02"))
	require.Equal(t, "1970-01-01T00:00:00.000000000Z", string(instant{seconds: unixEpoch}.appendText(nil)))
}

func TestCalendarAgreesWithPackageTime(t *testing.T) {
	day := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)
	for days := range int64(daysPer400Years + 800) { // the calendar repeats after 400 years
		text := instant{seconds: days * secondsPerDay}.appendText(nil)
		parsed, ok := parseDate(text)
		if !ok || parsed != days || string(text[:dateLen]) != day.Format(time.DateOnly) {
			t.Fatalf("day %d is %v, but got %s and %d", days, day, text, parsed)
		}
		day = day.Add(24 * time.Hour)
	}
}

func TestUnitsAgreeWithModel(t *testing.T) {
	random := seed.Rand(t)
	for range 500 {
		moment := time.Unix(random.Int64N(endOfSeconds-20*secondsPerDay)+10*secondsPerDay-unixEpoch, random.Int64N(1e9))
		text := timemodel.Spell(random, moment)
		for i, unit := range slices.Concat([]string{""}, timeUnits) {
			want, ok := timemodel.Bucket(text, unit)
			require.True(t, ok, text)
			require.Equal(t, want, timeText(functionTime+function(i), text), "%s by %s", text, unit)
		}
	}
}

func FuzzTimestamp(f *testing.F) {
	for _, text := range []string{"2031-03-02T10:00:00.5+02:00", "2031-03-02 10:00 UTC", "0000-01-01"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, _ := timemodel.Bucket(text, "")
		require.Equal(t, want, timeText(functionTime, text))
	})
}

func TestTimesDoNotAllocate(t *testing.T) {
	row := Row{SortKey: []byte("2031-03-02 10:00:01"), Value: []byte(`{"at":"2031-03-02T10:20:30.5+02:00"}`)}
	f := filterOf(t, `at > "2031-03-02T08:00Z" and time(at, "month") = "2031-03-01"`)
	compiled, paths := CompileFilter(f), pathsOf(t, `time(at, "hour")`, `time($sort_key, "day")`)
	index := pathsOf(t, "at")
	key, _ := index.AppendKey(nil, row)
	keys, forms := f.Narrow(index, nil).Times, new(TimeForms)
	forms.Add(key)
	d, ok := new(Document), true
	require.Zero(t, testing.AllocsPerRun(10, func() {
		d.Reset(row)
		ok = ok && f.Match(row) && compiled.Match(&row) && d.Value(paths, 0).IsText() && d.Value(paths, 1).IsText()
		ok = ok && keys.Admits(key) && forms.Covers(key)
	}))
	require.True(t, ok)
}

func BenchmarkHourOfTimestamp(b *testing.B) {
	v, buf := textOf([]byte("2031-03-02T10:20:30.123456789Z")), make([]byte, 0, 64)
	for b.Loop() {
		functionHour.apply(v, buf)
	}
}

func TestTimeEncodings(t *testing.T) {
	const stamp, date = "2031-03-02T10:00", "2031-01-01T00:00:00.000000000Z"
	stampHex := hex.EncodeToString([]byte(stamp))
	for text, want := range map[string]string{
		`a >= "` + stamp + `"`:                 "08270001000161" + "010510" + stampHex,
		`time(a, 'Year') != "2031-01-01"`:      "08832c01000161" + "01051e" + hex.EncodeToString([]byte(date)),
		`exists(time($sort_key))`:              "08090e0000",
		`a[*] between "3" and "` + stamp + `"`: "082d00020001618080808008020501330510" + stampHex,
	} {
		f := filterOf(t, text)
		require.Equal(t, want, hex.EncodeToString(f.Encoded()), text)
		require.Equal(t, release.Times.Level(), EncodedLevel(f.Encoded()))
		require.Equal(t, f.Encoded(), filterOf(t, f.String()).Encoded())
	}
	require.Equal(t, "09011801000161", hex.EncodeToString(pathsOf(t, `time(a, "hour")`).Encoded()))
	require.Equal(t, release.Times.Level(), LevelOf(pathsOf(t, "b", "time(a)")))
	require.Equal(t, release.ComputedUpdates.Level(), EncodedLevel([]byte{10}))

	for _, text := range []string{
		`a > "2031-03-02"`, `$sort_key > "` + stamp + `"`, `nocase(a) = "` + stamp + `"`, `a = $value.b`,
		`begins_with(a, "` + stamp + `")`, `a > 1 and b > 1`,
	} {
		f := filterOf(t, text)
		require.False(t, f.Timed(), text)
		flagged := slices.Clone(f.Encoded())
		flagged[0], flagged[1] = formFilter15, flagged[1]|flagTimed
		_, err := DecodeFilter(flagged)
		require.ErrorIs(t, err, ErrEncoding, text)
	}
	mislabelled := slices.Clone(filterOf(t, `a > "`+stamp+`"`).Encoded())
	mislabelled[0] = formFilter
	_, err := DecodeFilter(mislabelled)
	require.ErrorIs(t, err, ErrEncoding)
	_, err = DecodeUpdate([]byte{formUpdate, 1, byte(verbRemove), 12, 1, 0, 1, 'a', 0})
	require.ErrorIs(t, err, ErrEncoding)
}

func TestMistakesWithTimeFunctions(t *testing.T) {
	for text, want := range map[string]string{
		`time(a) > "yesterday"`:                            "timestamp or date",
		`time(a) in (1)`:                                   "timestamp or date",
		`begins_with(time(a), "2031")`:                     "cannot be searched",
		`time(a) like "2031%"`:                             "cannot be searched",
		`time(a) ilike "2031-03-02"`:                       "expected =",
		`time(a, hour) = "2031-03-02"`:                     `a unit in quotes: "second", "minute"`,
		`time(a, "hours") is null`:                         "a unit in quotes",
		`time(a, "day") != "2031-03-02T00:00+02"`:          `that day starts at "2031-03-01T00:00:00.000000000Z"`,
		`time(a, "month") in ("2031-03-01", "2031-04-02")`: "can never equal",
		`size(a, "hour") = 1`:                              `expected ")"`,
	} {
		_, err := ParseFilter(text)
		require.ErrorContains(t, err, want, text)
	}
	row := Row{SortKey: []byte("x"), Value: []byte(`{"time":1,"a":"2031-03-02T23:00-02","b":"2031-03-03T09:00Z"}`)}
	require.True(t, filterOf(t, `time = 1 and time($sort_key) is null and time(a, "day") = $value.b`).Match(row))
}

// A row whose hash key is no time has no key in an index on time($hash_key), so the index must not look usable.
func TestIndexOnTimeOfHashKey(t *testing.T) {
	var none *Filter
	require.Zero(t, none.Narrow(pathsOf(t, "time($hash_key)"), []byte("ada")).Used)
	require.Equal(t, 1, none.Narrow(pathsOf(t, "time($hash_key)"), []byte("2031-03-02")).Used)
}

func TestKeyTestReadsTheWholeValueAsAFilterDoes(t *testing.T) {
	f, paths := filterOf(t, `$value = true or $value < "2031-03-02T10:00Z"`), pathsOf(t, "$value")
	key, _ := paths.AppendKey(nil, Row{Value: []byte("true")})
	require.True(t, f.Narrow(paths, nil).Times.Admits(key))
}

func rowWith(t *testing.T, value any) Row {
	encoded, err := json.Marshal(map[string]any{"a": value, "l": []any{value}, "k": 1})
	require.NoError(t, err)
	return Row{Value: encoded}
}

func TestGeneratedTimeFilters(t *testing.T) {
	random := seed.Rand(t)
	for range 150 {
		g := timemodel.NewGenerator(random)
		values := make([]any, 30)
		for i := range values {
			values[i] = g.Value()
		}
		test := g.Test()
		checkTimeFilter(t, random, test, values, "a", "a")
		checkTimeFilter(t, random, g.Comparison(), values, "l[*]", "l[*]")
		checkTimeFilter(t, random, test, values, "a", "k", "a")
	}
}

// checkTimeFilter compares a filter on one path with the model, and checks its spans in an index on the given paths.
func checkTimeFilter(t *testing.T, random *rand.Rand, test timemodel.Test, values []any, path string, index ...string) {
	text := test.Text(path)
	if len(index) > 1 {
		text = fmt.Sprintf("k = 1 and (%s)", text)
	}
	f, err := DecodeFilter(filterOf(t, text).Encoded())
	require.NoError(t, err, text)
	asText, err := DecodeFilter(f.EncodedUntimed())
	require.NoError(t, err, text)
	require.Less(t, EncodedLevel(asText.Encoded()), release.Times.Level())
	paths, compiled := pathsOf(t, index...), CompileFilter(f)
	keys, forms := make([][]byte, len(values)), new(TimeForms)
	for i, v := range values {
		keys[i], _ = paths.AppendKey(nil, rowWith(t, v))
		if paths.multivalued > 0 {
			keys[i] = Keys(paths, rowWith(t, v), 0)[0]
		}
		forms.Add(keys[i])
	}
	n := f.Narrow(paths, nil).With([]*TimeForms{forms, forms, nil}[random.IntN(3)])
	for i, v := range values {
		row, want := rowWith(t, v), test.Holds(v, timemodel.Current)
		require.Equal(t, want, f.Match(row), "%s for %v", text, v)
		require.Equal(t, want, compiled.Match(&row), "%s for %v", text, v)
		former := Row{Value: row.Value, Former: true}
		require.Equal(t, test.Holds(v, timemodel.Former), f.Match(former), "%s for %v", text, v)
		require.Equal(t, test.Holds(v, timemodel.AsText), asText.Match(former), "%s for %v", text, v)
		if found := within(n.Spans, keys[i]) && n.Times.Admits(keys[i]); want || f.DecidedBy(paths, &n) {
			require.Equal(t, want, found, "%s for %v", text, v)
		}
	}
}
