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
		{"number", "12,5", "--decimal_comma reads 12,5"},
		{"number", "-", "--decimal_comma reads 12,5"},
		{"bool", "Yes", "true}"},
		{"bool", "2", "neither true nor false"},
		{"list", "a, b,", `["a","b"]}`},
		{"list", "Doe, J.; Roe", `["Doe, J.","Roe"]}`},
		{"list", "", "[]}"},
		{"json", "[1, 2]", "[1,2]}"},
		{"time", "3/25/2031 2:30:01.5 PM +01:00", `"2031-03-25T13:30:01.500000000Z"}`},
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
