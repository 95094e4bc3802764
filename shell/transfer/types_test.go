package transfer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGivenTypes(t *testing.T) {
	for _, tc := range []struct{ kind, cell, want string }{
		{"number", "007", "7}"},
		{"number", " +1,234,567.50 ", "1234567.50}"},
		{"number", "\u2212.5", "-0.5}"},
		{"number", "123456789012345678901234", "123456789012345678901234}"},
		{"number", "", "null}"},
		{"number", "N/A", "null}"},
		{"number", "-", "is not a number"},
		{"number", "-$4,000.50", "-4000.50}"},
		{"number", "52.88 %", "52.88}"},
		{"number", "$5%", "is not a number"},
		{"number", "(-$5)", "is not a number"},
		{"bool", "Yes", "true}"},
		{"bool", "2", "neither true nor false"},
		{"list", "a, b,", `["a","b"]}`},
		{"list", "Doe, J.; Roe", `["Doe, J.","Roe"]}`},
		{"list", "", "[]}"},
		{"json", "[1, 2]", "[1,2]}"},
		{"time", "3/25/2031 2:30:01.5 PM +01:00", `"2031-03-25T13:30:01.500000000Z"}`},
		{"time", "1932215400.25", `"2031-03-25T14:30:00.250000000Z"}`},
		{"time", "1932215400123.5", `"2031-03-25T14:30:00.123500000Z"}`},
		{"time", "1932215400123456", `"2031-03-25T14:30:00.123456000Z"}`},
		{"time", "1932215400123456789", `"2031-03-25T14:30:00.123456789Z"}`},
		{"time", "1.9322154e15", `"2031-03-25T14:30:00.000000000Z"}`},
		{"time", "0946684800", `"2000-01-01T00:00:00.000000000Z"}`},
		{"time", "946684800.5", `"2000-01-01T00:00:00.500000000Z"}`},
		{"time", "946684800001", `"2000-01-01T00:00:00.001000000Z"}`},
		{"time", "946684800000001", `"2000-01-01T00:00:00.000001000Z"}`},
		{"time", "157766400000000", `"1975-01-01T00:00:00.000000000Z"}`},
		{"time", "-315619200.25", `"1959-12-31T23:59:59.750000000Z"}`},
		{"time", "-315619200000", `"1960-01-01T00:00:00.000000000Z"}`},
		{"time", "253402300799", `"9999-12-31T23:59:59.000000000Z"}`},
		{"time", "253402300799999", `"9999-12-31T23:59:59.999000000Z"}`},
		{"time", "19990325", `"1999-03-25T00:00:00.000000000Z"}`},
		{"time", "19990325143000", `"1999-03-25T14:30:00.000000000Z"}`},
		{"time", "0", "null}"},
		{"time", "47932", "the type number"},                // a spreadsheet's days
		{"time", "31536000000", "the type number"},          // 1971 or 2969
		{"time", "253370764800", "the type number"},         // 1978 or 9999
		{"time", "203103251430", "the type number"},         // 1976 or 2031
		{"time", "638400000000000000", "the type number"},   // 1990, or 2024 in .NET
		{"time", "-9223372036854775808", "the type number"}, // a missing time in pandas
		{"time", "NaN", "null}"},
	} {
		types, err := ParseTypes([]string{"V=" + tc.kind})
		require.NoError(t, err)
		for _, file := range []string{"k\tv\n1\t" + tc.cell, `{"k":1,"v":"` + tc.cell + `"}`} {
			got, _ := outcome(strings.NewReader(file), Options{HashKey: "k", Document: true, Types: types})
			if strings.HasSuffix(tc.want, "}") {
				require.Contains(t, got, `"v":`+tc.want, file)
			} else {
				require.Contains(t, got, tc.want, file)
			}
		}
	}
}

func TestJoinedKeys(t *testing.T) {
	joined := Options{HashKey: "a,b", Value: "v"}
	runFileCases(t, []fileCase{
		{"of CSV", "b,A,v\n1,2,3\n,,4\n", joined, "2:1/=3 | line 3: it has no hash key", ""},
		{"that would collide", "a,b,v\nx:y,z,1\nx,y:z,2\n", joined, `x\:y:z/=1 | x:y:z/=2`, "in the joined key"},
		{"a name with a comma", "\"a,b\",v\n1,2\n", joined, "1/=2", ""},
		{"a missing part", `{"a":1,"v":2}`, joined, "line 1: it has no b…", ""},
		{"a sort key", `{"a":1,"u":{"n":2},"v":3}`, Options{HashKey: "a", SortKey: "u.n, a", Value: "v"}, "1/2:1=3", ""},
	})
}

func TestGeneratedKeys(t *testing.T) {
	generated := Options{KeyPrefix: "p", Document: true}
	runFileCases(t, []fileCase{
		{"a row", "a,b\nx,y\n", generated, `p-000000001/={"a":"x","b":"y"}`, ""},
		{"a total", "a,b\nx,1\nTotal,1\n", generated, "p-000000001/=…", "line 3: the row looks like a total"},
	})
}

func TestCellsThatAreEasilyMisread(t *testing.T) {
	as := func(kind string) Options {
		types, err := ParseTypes([]string{"v=" + kind})
		require.NoError(t, err)
		return Options{HashKey: "id", Document: true, Types: types}
	}
	const french = "id;v\na;1 234,567\n"
	runFileCases(t, []fileCase{
		{"two separators", french, as("number"), "line 2: …", ""},
		{"a decimal comma", french, with(as("number"), func(o *Options) { o.DecimalComma = true }),
			`a/={"id":"a","v":1234.567}`, ""},
		{"the last day in the west", "id,v\na,9999-12-31T23:00:00-05:00\n", as("time"),
			`a/={"id":"a","v":"9999-12-31T23:59:59.999999999Z"}`, "after the year 9999"},
	})
}
