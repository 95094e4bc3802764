package expr

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zones

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/seed"
)

const saleDoc = `{"qty":3,"price":19.90,"fee":null,"name":"Ünal O'Brien","paid":true,"gift":false,"unix":1930212000,` +
	`"at":"2031-03-02T23:40:10Z","day":"2031-03-02","due":"2031-03-03T00:40:10+01:00","blank":"","Unit price":2,` +
	`"lines":[{"qty":2,"price":5,"sent":2},{"qty":1,"price":70,"sent":0},{"price":1}]}`

var sale = Row{HashKey: []byte("h"), SortKey: []byte("s"), Value: []byte(saleDoc)}

// requireMatch evaluates a filter in every way, and after every conversion.
func requireMatch(t *testing.T, want bool, f *Filter, r Row) {
	t.Helper()
	decoded, err := DecodeFilter(f.Encoded())
	require.NoError(t, err, f.String())
	printed, err := ParseFilter(f.String())
	require.NoError(t, err, f.String())
	require.Equal(t, f.Encoded(), printed.Encoded(), f.String())
	fixed, err := DecodeFilter(f.At(testNow).Encoded())
	require.NoError(t, err, f.String())
	for _, one := range []*Filter{f.At(testNow), decoded.At(testNow), fixed} {
		require.Equal(t, want, one.Match(r), "%s for %s %s", f, r.SortKey, r.Value)
		require.Equal(t, want, CompileFilter(one).Match(&r), "compiled %s for %s %s", f, r.SortKey, r.Value)
	}
}

func TestATermHasOneValueEverywhere(t *testing.T) {
	for text, want := range map[string]string{
		`qty * price`: `59.7`, `-price`: `-19.9`, `-(qty - 5) * 2`: `4`, `abs(qty - price)`: `16.9`, `price / 4`: `4.975`,
		`round(price * 1.035)`: `21`, `round(price * 1.035, 2)`: `20.6`, `round(-qty / 2)`: `-2`, `round(price, -1)`: `20`,
		`round(qty / 400, 2)`: `0.01`, `round(qty / 4000, 2) + 1`: `1`, `round(price * 5.02, 0)`: `100`,
		`coalesce(fee, none, qty)`: `3`, `coalesce(qty * fee, 0)`: `0`, `max(qty, 7)`: `7`,
		`lower(name)`: `"ünal o'brien"`, `size(lower(name))`: `12`, `lines[1].price * qty`: `210`,

		`floor(-price)`: `-20`, `ceil(price) + ceil(qty)`: `23`, `price % 4`: `3.9`, `greatest(qty, fee, 2) + 0`: `3`,
		`upper(name)`: `"ÜNAL O'BRIEN"`, `trim(' ' || qty || ' ')`: `"3"`, `concat(fee, price, '!')`: `"19.90!"`,
		`replace(name, 'n', 'nn')`: `"Ünnal O'Brienn"`, `substr(name, 2, 3)`: `"nal"`, `substring(name, 8)`: `"Brien"`,
		`split_part(name, ' ', 2)`: `"O'Brien"`, `length(split_part(name, ' ', 3)) + 1`: `1`,
		`cast(price as integer)`: `20`, `(qty || '5')::decimal(4, 1) * 2`: `70`, `coalesce(nullif(blank, ''), name || '')`: `"Ünal O'Brien"`,
		`case when qty > 5 then 'big' when paid and name like '_n%n' then 'mid' end`: `"mid"`,
		`case qty when 1 then 'one' when 3 then 'three' else name end`:               `"three"`,
		`case when name * 2 > 0 or at < now() then 1 else qty end`:                   `3`,

		`extract(year from at) + month(at) + date_part('dow', day)`: `2034`, `extract(epoch from at - day)`: `85210`,
		`date(at) - 2 - day`: `-2`, `date_trunc('month', at)`: `"2031-03-01T00:00:00.000000000Z"`, `at::date + qty`: `"2031-03-05"`,
		`date(at) - 2 + interval '1 year'`:                    `"2032-02-28T00:00:00.000000000Z"`,
		`time(at) - 2d + 3d - interval '13 months' + 1d * 28`: `"2030-03-03T23:40:10.000000000Z"`,
		`time(at, 15m)`: `"2031-03-02T23:30:00.000000000Z"`, `time(at, "5 minutes")`: `"2031-03-02T23:40:00.000000000Z"`,
		`time(at, "day", "Europe/Berlin")`:                  `"2031-03-03T00:00:00.000000000+01:00"`,
		`time(at, "hour", "Asia/Kathmandu")`:                `"2031-03-03T05:00:00.000000000+05:45"`,
		`time(day, "day", "America/New_York")`:              `"2031-03-02T00:00:00.000000000-05:00"`,
		`date(time(at, "day", "Europe/Berlin"))`:            `"2031-03-03"`,
		`extract(hour from time(at, "hour", "Asia/Tokyo"))`: `8`,
		`to_timestamp(unix)`:                                `"2031-03-02T10:00:00.000000000Z"`,
		`time(to_timestamp(unix), "month")`:                 `"2031-03-01T00:00:00.000000000Z"`,
		`epoch(at) - unix`:                                  `49210`, `time(at) - time(day)`: `85210`, `(now() - time(day)) / 1h > 0`: ``,
		`at - interval '1 day 2 hours'`: `"2031-03-01T21:40:10.000000000Z"`, `now() - time(day)`: `36000.25`,
	} {
		if want == "" {
			requireMatch(t, true, filterOf(t, text), sale)
			continue
		}
		terms, err := ParseTerms(text)
		require.NoError(t, err, text)
		terms, err = DecodePaths(terms.At(testNow).Encoded())
		require.NoError(t, err, text)
		var plain, compiled Document
		CompilePaths(&compiled, terms)
		for _, d := range []*Document{&plain, &compiled} {
			d.Reset(sale)
			require.Equal(t, want, string(d.Value(terms, 0).JSON()), text)
		}

		u, err := DecodeUpdate(updateOf(t, updateOf(t, "x = "+text).String()).Encoded())
		require.NoError(t, err, text)
		out, fault := u.Run(sale, testEnv())
		require.Equal(t, NoFault, fault, text)
		stored := Row{HashKey: sale.HashKey, SortKey: sale.SortKey, Value: out.Value}
		require.Equal(t, want, string(Extract(pathsOf(t, "x"), 0, stored)), text)

		requireMatch(t, true, filterOf(t, text+" = "+want), sale)
		requireMatch(t, true, filterOf(t, "x = "+text), stored)
		requireMatch(t, false, filterOf(t, text+" is null"), sale)
		requireMatch(t, want == "0" || want == "7", filterOf(t, text+" = "+want), Row{Value: []byte(saleDoc + "x")})
	}
}

func TestTestsOfTerms(t *testing.T) {
	for text, want := range map[string]bool{
		`paid`: true, `gift`: false, `not gift and (paid)`: true, `none`: false, `coalesce(none, paid)`: true,
		`gift is false`: true, `none is not true`: true, `name = 'Ünal O''Brien'`: true,
		`(qty + 1) * 2 = 8`: true, `((qty) > 2 or gift)`: true, `2 < $value.qty`: true, `qty in (1 + 2, 9)`: true,
		`qty in (7, $value.qty)`: true, `price between qty * 6 and qty * 7`: true, `qty * fee is null`: true,
		`name * 2 is null`: true, `coalesce(name * 2, 1) = 1`: true, `qty / (qty - 3) > 0`: false, `qty * none != 1`: true,
		`nocase(name) = nocase("ÜNAL o'brien")`: true, `name = nocase("ÜNAL o'brien")`: false,
		`lower(name) like "ü%"`: true, `lower(name) = "Ünal O'Brien"`: false,

		`name like '%n_l%\\_%'`: false, `name ilike 'ü%o_b%N'`: true, `name not like '%x%y%'`: true, `at - day > 23h`: true,
		`case = 1 or case in (2) or date = 3`: false, `day >= date '2031-03-02'`: true, `qty % 2 = 1`: true,

		`at > now() - 7d`: true, `at > now() + 1d`: false, `now() < $value.at`: true, `unix < epoch(now())`: true,
		`time(at) - time(day) > 23h`: true, `blank < now()`: false, `$expires > now()`: false,
		`at = $value.due`: true, `day < $value.at`: true, `blank < $value.at`: false, `day > $value.blank`: false,
		`time(at, "day", "Europe/Berlin") = "2031-03-03"`: true, `time(at, "day") = time(now(), "day")`: true,

		`lines[*].qty * lines[*].price = 70`: true, `lines[*].qty * lines[*].price = 140`: false,
		`lines[*].sent < $value.lines[*].qty`: true, `lines[*].price > $value.price`: true,
		`lines[*].price between qty * 2 and $value.price`: false, `lines[*].qty * 2 is null`: true,
	} {
		requireMatch(t, want, filterOf(t, text), sale)
		requireMatch(t, !want, filterOf(t, "not ("+text+")"), sale)
	}
}

func TestMistakesInTermsNameTheirPlace(t *testing.T) {
	// ^ marks the place.
	for text, want := range map[string]string{
		`status != ^open`: "for a string", `a != ^(open)`: "for a string", `a in (1, ^b)`: "for a string",
		`region != ^eu-west-1`: "for a string", `day > ^2031-10-15`: "for a string", `^first-name = "a"`: "for a field",
		`"status" != ^"open"`: "needs a field", `1 = ^1`: "needs a field", `a > 5 ^-- note`: "comment",
		`at > ^7d`: "only be added", `a * 2 = ^"4"`: "with a number", `lower(a) = ^1`: "with a string",
		`size(a) > ^now()`: "a time can only", `a > 1 / ^0`: "zero", `^sum(a) > 1`: "aggregate", `^max(a) > 1`: "aggregate",
		`time(a, ^0s) > now()`: "width", `time(a, "day", ^"Mars") > now()`: "unknown time zone",
		`time(a, 15m) = ^"2031-03-02T10:10:00Z"`: "never equal", `time(a, "day") = ^now()`: "never equal",
		`a > now() - ^interval '1 month' * 2`: "no fixed length", `time(^"soon") > now()`: "expected a time",
		`^a[*] * b[*] > 1`: "same arrays", `coalesce(a[*], b) = ^1`: "same element", `round(a, ^0.5) = 1`: "whole number",
		`substr(a, ^0) = ""`: "start at 1", `case when a then 1 ^= 1`: `"end"`,
		`^$sort_key * 2 = 4`: "need a number", `^time(a, "month", "Asia/Tokyo") + interval '1 month' > now()`: "in UTC",
	} {
		_, err := ParseFilter(strings.Replace(text, "^", "", 1))
		var syntax *SyntaxError
		require.ErrorAs(t, err, &syntax, text)
		require.Contains(t, syntax.Reason, want, text)
		require.Equal(t, strings.Index(text, "^"), syntax.Offset, text)
	}
	for _, text := range []string{`"name"`, `2`, `first-name`, `size("tags")`} {
		_, err := ParseTerms(text)
		require.Error(t, err, text)
	}
	_, err := ParsePaths(`lower(a)`)
	require.ErrorContains(t, err, "computed")
}

func TestDoubleQuotesNeverSilentlyMakeATermMissing(t *testing.T) {
	for text, want := range map[string]string{
		`$expires = time("2041-01-01T00:00:00Z")`:   `$expires = "2041-01-01T00:00:00Z"`,
		`d = time("2041-01-01T10:00:00Z", "day")`:   `d = "2041-01-01T00:00:00.000000000Z"`,
		`d = time("sold at") + 1d, n = size("a b")`: `d = time($value["sold at"]) + 1d, n = size($value["a b"])`,
		`t = "Unit price" * qty, s = "open"`:        `t = $value["Unit price"] * qty, s = "open"`,
		`low = nocase('ABC')`:                       `low = "abc"`,
	} {
		u, err := ParseSQLUpdate(text)
		require.NoError(t, err, text)
		require.Equal(t, updateOf(t, want).Encoded(), u.Encoded(), text)
	}
	for _, text := range []string{`low = nocase("ABC")`, `low = lower("ABC")`, `m = max("a", "b")`} {
		_, err := ParseSQLUpdate(text)
		require.ErrorContains(t, err, "single quotes", text)
	}
	f, err := ParseSQLFilter(`lower("a b") = lower("X") and "Unit price" * 2 > round("c d")`)
	require.NoError(t, err)
	require.Equal(t, `lower($value["a b"]) = "x" and $value["Unit price"] * 2 > round($value["c d"], 0)`, f.String())

	var s Statement
	text, aggregated, err := s.Column(`sum("Unit price" * qty)`, "total")
	require.NoError(t, err)
	require.True(t, aggregated)
	require.Equal(t, `sum($value["Unit price"] * qty)`, text)
	text, err = s.Having(`total > 5 and max(total) > ?`, 1)
	require.NoError(t, err)
	require.Equal(t, `sum($value["Unit price"] * qty) > 5 and max(total) > 1`, text)
	_, _, err = s.Column(`coalesce(nick, "Full name")`, "")
	require.ErrorContains(t, err, "single quotes")
}

func TestARangeOfTimesSelectsOnlyTimes(t *testing.T) {
	const earlier, later, neither = -1, 1, 0
	for stored, want := range map[string]int{
		"": neither, "NULL": neither, "03/25/2031": neither, "05.03.2031": neither, "25.03.2019": neither,
		"1893456000": neither, "0000-00-00": neither, "2019/01/15": neither, "2019-1-5": neither, "1234-5678": neither,
		"2019": earlier, "2019-03": earlier, "2031-03-01/17": earlier, "2031-03-01": earlier, "-infinity": earlier,
		"2032": later, "2031-04": later, "never": later, "Infinity": later, "2031-03-03/17": later,
		"2031-03-02 16:00:00 +0000 UTC": later, "2031-03-02 16:00:00 GMT": later, "2031-03-02T16:00:00Z#7": later,
		"2031-03-02T08:00:00-08:00[America/Los_Angeles]": later,
	} {
		r := Row{Value: fmt.Appendf(nil, `{"a":%q,"l":[%[1]q]}`, stored)}
		for _, bound := range []string{"2031-03-02", "2031-03-02T12:00:00Z", "2031-03-02 13:00:00 +0100 CET"} {
			for _, path := range []string{"a", "l[*]", "coalesce(a, b)"} {
				requireMatch(t, want == earlier, filterOf(t, path+" < ?", bound), r)
				requireMatch(t, want == later, filterOf(t, path+" >= ?", bound), r)
				requireMatch(t, want == later, filterOf(t, path+` between ? and "z"`, bound), r)
			}
		}
		requireMatch(t, stored == "never" || stored == "Infinity", filterOf(t, `time(a) = "never"`), r)
		requireMatch(t, stored < "3", filterOf(t, `a < "3"`), r)
		requireMatch(t, stored < "2031-03", filterOf(t, `a < "2031-03"`), r)
		r.Former = true
		require.Equal(t, stored < "2031-03-02", filterOf(t, `a < "2031-03-02"`).Match(r), stored)
	}
	for _, stored := range []string{"2031-03-02 04:00:00 PM", "2031-03-02 04:00pm", "2031-03-02 08:00:00 PST", "2031-03-02 9:00:00"} {
		r := Row{Value: fmt.Appendf(nil, `{"a":%q}`, stored)}
		requireMatch(t, false, filterOf(t, `a < "2031-03-02T12:00:00Z" or a >= "2031-03-02T12:00:00Z"`), r)
		requireMatch(t, true, filterOf(t, `a >= "2031-03-02" and a < "2031-03-03"`), r)
	}
	day := Row{Value: []byte(`{"a":"2031-03-02"}`)}
	requireMatch(
		t,
		true,
		filterOf(t, `a >= "2031-03-02 00:00:00" and a = "2031-03-02T01:00+01" and a = "2031-03-02"`),
		day,
	)
}

func TestTimestampBoundsSelectTheRightSortKeys(t *testing.T) {
	random := seed.Rand(t)
	spell := func(at time.Time, zone *time.Location) string {
		decimals := []string{"", ".000", ".000000000", ".999999999"}[random.IntN(4)]
		return at.In(zone).Format("2006-01-02" + []string{"T", " "}[random.IntN(2)] + "15:04:05" + decimals + "Z07:00")
	}
	pick := func() time.Time {
		step := []time.Duration{250 * time.Millisecond, time.Second, 5 * time.Hour}[random.IntN(3)]
		return time.Date(2031, 3, 2, 0, 0, 0, 0, time.UTC).Add(time.Duration(random.IntN(9)-4) * step)
	}
	parse := func(text string) time.Time {
		at, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
		require.NoError(t, err)
		return at
	}
	index := pathsOf(t, "$sort_key")
	for range 2000 {
		zone := time.FixedZone("", 3600*[]int{0, 0, 2, -7}[random.IntN(4)])
		bound, key := spell(pick(), zone), spell(pick(), []*time.Location{time.UTC, zone}[random.IntN(2)])
		order := parse(key).Compare(parse(bound))
		if random.IntN(8) == 0 {
			key = key[:dateLen]
			order = parse(key + "T00:00:00Z").Compare(parse(bound))
		}
		o := opLess + op(random.IntN(4))
		f, r := filterOf(t, "$sort_key "+opNames[o]+" ?", bound), Row{SortKey: []byte(key)}
		require.Equal(t, o.admits(order), f.Match(r), "%s for %s", f, key)
		require.Equal(t, o.admits(order), CompileFilter(f).Match(&r), "%s for %s", f, key)
		require.Less(t, EncodedLevel(f.Encoded()), release.Terms.Level())
		if indexKey, _ := index.AppendKey(nil, r); f.Match(r) {
			require.True(t, f.SortKeys().Has(r.SortKey) && within(f.SortKeySpans(), r.SortKey), "%s for %s", f, key)
			require.True(t, within(f.Narrow(index, nil).Spans, indexKey), "%s for %s", f, key)
		}
		if o == opLess || o == opGreater {
			paging := f.Continuing(o == opLess, func([]byte) bool { return true })
			require.Equal(t, o.admits(strings.Compare(key, bound)), paging.Match(r), "%s for %s", f, key)
			require.NotEqual(t, paging.Match(r), Not(f).Continuing(o == opLess, func([]byte) bool { return true }).Match(r))
		}
	}
	requireMatch(
		t,
		false,
		filterOf(t, `$sort_key = "2031-03-02T10:00:00Z"`),
		Row{SortKey: []byte("2031-03-02T10:00:00.0Z")},
	)
	requireMatch(t, true, filterOf(t, `$sort_key > "2031-03-02T10:00:00Z"`), Row{SortKey: []byte("profile")})
}

func TestZonesAgreeWithPackageTime(t *testing.T) {
	random := seed.Rand(t)
	for _, name := range []string{"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Asia/Tokyo", "UTC"} {
		location, err := time.LoadLocation(name)
		require.NoError(t, err)
		terms, err := ParseTerms(fmt.Sprintf(`time(a, "day", %q)`, name), fmt.Sprintf(`time(a, 15m, %q)`, name))
		require.NoError(t, err)
		terms, err = DecodePaths(terms.Encoded())
		require.NoError(t, err)
		var d Document
		for range 500 {
			at := time.Date(1975+random.IntN(300), 1, 1+random.IntN(366), 0, 0, 0, 0, location)
			if _, change := at.ZoneBounds(); !change.IsZero() {
				at = change
			}
			at = at.Add(time.Duration(random.IntN(3000)-1500) * time.Minute)
			midnight := at.Truncate(15 * time.Minute)
			for midnight.Add(-15*time.Minute).Day() == at.Day() {
				midnight = midnight.Add(-15 * time.Minute)
			}
			d.Reset(Row{Value: fmt.Appendf(nil, `{"a":%q}`, at.UTC().Format(time.RFC3339))})
			for i, want := range []time.Time{midnight, at.Truncate(15 * time.Minute)} {
				require.Equal(t, want.Format(`"2006-01-02T15:04:05.000000000Z07:00"`), string(d.Value(terms, i).JSON()), at)
			}
		}
	}
}

func TestPatternsAgreeWithRegularExpressions(t *testing.T) {
	random := seed.Rand(t)
	join := func(parts ...string) (text string) {
		for range random.IntN(6) {
			text += parts[random.IntN(len(parts))]
		}
		return text
	}
	translate := strings.NewReplacer(`\%`, "%", `\_`, "_", "%", ".*", "_", ".")
	for range 3000 {
		pattern, text := join("a", "é", "%", "_", `\%`, `\_`), join("a", "é", "%", "_")
		want := regexp.MustCompile("^" + translate.Replace(pattern) + "$").MatchString(text)
		require.Equal(
			t,
			want,
			filterOf(t, "$sort_key like ?", pattern).Match(Row{SortKey: []byte(text)}),
			"%q %q",
			pattern,
			text,
		)
	}
}

func TestCaseTestsAFieldOnceForAllElements(t *testing.T) {
	terms, err := ParseTerms(`case when s like '%a_b%' then 0 when l[*] > 1 then l[*] else 0 end`)
	require.NoError(t, err)
	term, e := &terms.list[0], new(evaluator)
	doc := []byte(`{"s":"aaa","l":[1,2,3]}`)
	e.reset(Row{Value: doc}, doc)
	e.reserve(term.size)
	var got []byte
	e.each(term.array, func() bool {
		got = e.value(term, 0).appendJSON(got)
		e.slots[1].value = textOf([]byte("axb")) // would pass the test
		return true
	}, nil)
	require.Equal(t, "023", string(got))
}

func TestComputedStringsAreBounded(t *testing.T) {
	text := "s"
	for range 20 {
		text = fmt.Sprintf("replace(%s, 'x', 'xxxx')", text)
	}
	r := Row{Value: []byte(`{"s":"x"}`)}
	_, fault := updateOf(t, "s = "+text).Apply(r)
	require.Equal(t, OutOfRange, fault)
	requireMatch(t, true, filterOf(t, text+" is null"), r)
}

func TestRoundAgreesWithRationalNumbers(t *testing.T) {
	random := seed.Rand(t)
	for range 2000 {
		text := fmt.Sprintf("%de%d", []int{random.IntN(200000) - 100000, 9995, -5}[random.IntN(3)], random.IntN(9)-7)
		decimals := random.IntN(6)
		exact, _ := new(big.Rat).SetString(text)
		got, fault := rounded(numberOf([]byte(text)), Integer(int64(decimals)).v, nil)
		require.Equal(t, NoFault, fault)
		require.Equal(
			t,
			Value{numberOf([]byte(exact.FloatString(decimals)))}.JSON(),
			Value{got}.JSON(),
			"%s, %d",
			text,
			decimals,
		)
	}
}

func TestAnUpdateFailsIfItCannotBeComputed(t *testing.T) {
	const doc = `{"price":7,"qty":3,"total":10,"nil":null,"s":"x","l":[{"n":1},{}]}`
	for text, want := range map[string]string{
		`total = price * qty + fee`:                   "the field fee is missing or null; to use a default, write if_not_exists(fee",
		`gross = price * qty + nil remove price, qty`: "the field nil is missing or null",
		`total = price * s`:                           "the field s is not a number; if_not_exists",
		`$expires = time(placed_at) + 30d`:            "the field placed_at is missing",
		`s = paid`:                                    "the field paid is missing or null; if it is meant as a string",
		`copy = $value.none`:                          "the field none is missing",
		`n *= 2`:                                      "the field n is missing",
		`n = -n`:                                      "the field n is missing",
		`qty += 1, s += 1`:                            "the field s is not a number",
		`total = max(a, b)`:                           "the field a is missing",
		`total = size(qty)`:                           "the field qty does not have the type",
		`s = lower(qty)`:                              "the field qty does not have the type",
		`l[*].n = l[*].n * qty`:                       "the field l[*].n is missing",
		`s[*].n = 1`:                                  "not the object or array",
	} {
		u := updateOf(t, text)
		out, fault := u.Run(Row{Value: []byte(doc)}, testEnv())
		require.Contains(t, fault.Explain(u), want, text)
		require.Equal(t, Result{}, out, text)
	}
	for text, want := range map[string]string{
		`n += 1, m = m + qty`: `{"qty":3,"b":1,"n":1,"m":3}`, `b = max(b, none), p = max(p, none)`: `{"qty":3,"b":1}`,
		`rename a to b`: `{"qty":3,"b":1}`, `rename a to c`: `{"qty":3,"b":1}`, `b = $value.a`: `{"qty":3,"b":1}`,
		`b = a remove a`: `{"qty":3,"b":1}`, `b = qty`: `{"qty":3,"b":3}`, `b = qty, qty = b`: `{"qty":1,"b":3}`,
		`c = coalesce(qty * fee, $value.c)`: `{"qty":3,"b":1}`, `b = qty + if_not_exists(tip, 0)`: `{"qty":3,"b":3}`,
		`c = case when b > 5 then 1 else c end`: `{"qty":3,"b":1}`,
		`none[*].a = 1`:                         `{"qty":3,"b":1}`,
	} {
		u, err := DecodeUpdate(updateOf(t, updateOf(t, text).String()).Encoded())
		require.NoError(t, err, text)
		got, fault := u.Apply(Row{Value: []byte(`{"qty":3,"b":1}`)})
		require.Equal(t, NoFault, fault, text)
		require.Equal(t, want, string(got), text)
	}
}

func TestUpdatesOfEveryElement(t *testing.T) {
	const doc = `{"rate":2,"l":[ {"n":1,"t":["A"]}, {"n":3,"t":[]} ]}`
	for text, want := range map[string]string{
		`l[*].vat = 20`:                                        `[ {"n":1,"t":["A"],"vat":20}, {"n":3,"t":[],"vat":20} ]`,
		`l[*].n *= rate`:                                       `[ {"n":2,"t":["A"]}, {"n":6,"t":[]} ]`,
		`l[*].n += 1 remove l[*].t`:                            `[ {"n":2}, {"n":4} ]`,
		`rename l[*].n to l[*].m`:                              `[ {"t":["A"],"m":1}, {"t":[],"m":3} ]`,
		`l[*].t[*] = lower(l[*].t[*])`:                         `[ {"n":1,"t":["a"]}, {"n":3,"t":[]} ]`,
		`l[*].t[*] = l[*].n * rate`:                            `[ {"n":1,"t":[2]}, {"n":3,"t":[]} ]`,
		`add "A" to l[*].t`:                                    `[ {"n":1,"t":["A"]}, {"n":3,"t":["A"]} ]`,
		`l[*].n = case when l[*].n > 2 then 0 else l[*].n end`: `[ {"n":1,"t":["A"]}, {"n":0,"t":[]} ]`,
		`l[*] = coalesce(l[*].v, rate)`:                        `[ 2, 2 ]`,
	} {
		u, err := DecodeUpdate(updateOf(t, updateOf(t, text).String()).Encoded())
		require.NoError(t, err, text)
		require.Equal(t, release.Terms.Level(), EncodedLevel(u.Encoded()))
		got, fault := u.Apply(Row{Value: []byte(doc)})
		require.Equal(t, NoFault, fault, text)
		require.Equal(t, `{"rate":2,"l":`+want+`}`, string(got), text)
	}
	long := Row{Value: fmt.Appendf(nil, `{"s":%q,"l":[0%s]}`, strings.Repeat("x", 1e5), strings.Repeat(",0", 1e5))}
	env, budget := testEnv(), 64<<20
	env.Spend = func(work int) bool {
		budget -= work
		return budget >= 0
	}
	_, fault := updateOf(t, `l[*] = size(coalesce(l[*].none, s))`).Run(long, env)
	require.Equal(t, TooMuch, fault)
}

func TestSelectAddsComputedFields(t *testing.T) {
	fields, err := ParseFields("qty", "qty * price", `size(lines) as "line count"`, "qty * fee", "lines[*].price * 2 as p")
	require.NoError(t, err)
	fields, err = DecodePaths(fields.Encoded())
	require.NoError(t, err)
	var d Document
	d.Reset(sale)
	require.Equal(t, `{"qty":3,"qty * price":59.7,"line count":3,"p":[10,140,2]}`, string(d.Select(nil, fields)))
	d.Reset(Row{Value: []byte(`{"lines":[]}`)})
	require.Equal(t, `{"line count":0}`, string(d.Select(nil, fields)))
	_, err = ParseFields("price", "round(price) as price")
	require.ErrorContains(t, err, "two fields")
}

func TestReportEvaluatesTermsOfAGroup(t *testing.T) {
	r, err := NewReport([]string{"name"}, testNow)
	require.NoError(t, err)
	mean, err := r.Column("round(sum(qty * price) / count(*), 1)")
	require.NoError(t, err)
	require.NoError(t, r.Having(`count(*) > ? and nocase(name) = "ADA" and max(at) > now() - 1d`, 2))
	_, err = r.Column("price + 1")
	require.ErrorContains(t, err, "price is neither grouped")
	functions, arguments, err := r.Aggregates()
	require.NoError(t, err)
	require.Equal(t, []AggregateFunction{SumOfValues, CountRecords, GreatestValue}, functions)
	require.Equal(t, []string{"qty * price", "at"}, arguments.Strings())
	for count, want := range map[int64]string{2: "5", 3: "3.3"} {
		r.SetGroup([]Value{{textOf([]byte("Ada"))}, Integer(10), Integer(count), {textOf([]byte("2031-03-02"))}})
		require.Equal(t, count > 2, r.Passes())
		require.Equal(t, want, string(r.Value(mean).JSON()))
	}
}
