package command

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefreshKeepsTheKeyOfTheTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,seats\nr1,4\nr2,6\n")
		s.ok(importDocuments)
		s.write("x.csv", "id,seats\n,8\nr1,5\n")
		require.Contains(t, s.ends(ExitFailed, importDocuments), "1 rejected")
		require.Equal(t, `{"id":"r1","seats":5}`, s.ok("get r1 '' -o raw"))

		s.write("x.csv", "id,seats\nr1,7\nr2,6\nr1,9\n")
		require.Contains(t, s.ends(ExitFailed, importDocuments), `line 2: a later row also has the key "r1"`)
		require.Equal(t, `{"id":"r1","seats":9}`, s.ok("get r1 '' -o raw"))
		require.Equal(t, 2, s.kv.Len("temp"))

		for _, other := range []string{"id,seats\nr3,1\n,2\n", "id,dish\nr1,soup\n,pie\n", "id,seats\nr1,1\nr1,2\n"} {
			s.write("x.csv", other)
			require.Contains(t, s.ok(importDocuments), "the keys are generated", other)
		}
		require.Equal(t, 8, s.kv.Len("temp"))
	})
}

func TestStoredFieldsDecideAnAmbiguousHeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "Shop,York\n\nitem,cost\ntea,3\n")
		require.Regexp(t, "(?s)columns: Shop, York.*add --header_line 3", s.ok(importDocuments+" --dry-run"))
		s.ok(importDocuments + " --header_line 3")
		out := s.ok(importDocuments)
		require.Contains(t, out, "1 row skipped")
		require.Contains(t, out, "--delimiter ',' --header_line 3 --generate_keys --types item=text,cost=number")
		s.rejects(map[string]string{
			importDocuments + " --header_line 0":                        "starts at 1",
			importDocuments + " --header_line 2":                        "the next line with text is 3",
			importDocuments + " --header_line 9":                        "ends before that line",
			importDocuments + " --header_line 1 --hash_key_column item": `no column "item"`,
		})
	})
}

func TestOneSetOfFlagsConvertsAllColumns(t *testing.T) {
	advice := regexp.MustCompile(`; add (--.*) to store `)
	simulate(t, func(t *testing.T, s *testShell) {
		for file, want := range map[string]string{
			"id,a,b\np,170,-\nq,unknown,64\n":         `"a":170,"b":null`,
			"id,a,b\np,\"2,50\",1.200\nq,\"3,8\",950": `"a":2.50,"b":1200`,
			"id\ta\tb\np\t1,250\t2,5\n":               `"a":1.250,"b":2.5`,
			"id,a,b\np,1/2/2031,13/2/2031\n":          `"a":"2031-02-01T`,
			"id,a,b\np,1,2\nNA,NA,-\n":                `"a":"1","b":2`,
		} {
			s.write("x.csv", file)
			flags := advice.FindAllStringSubmatch(s.ok(importDocuments), -1)
			require.Len(t, flags, 1, file)
			s.ok(importDocuments + " " + flags[0][1])
			require.Contains(t, s.ok("get p '' -o raw"), want, file)
		}
		s.write("x.csv", "id,a,b\np,170,-\nq,unknown,64\n")
		require.Contains(t, s.ok(importDocuments+" --null -"), "add --also_null 'unknown' to")
	})
}

func TestAdoptedTypesWarnOfLostZeros(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const adopted = " --types id=text,zip=number"
		s.write("x.csv", "id,zip\na,10115\n")
		require.Contains(t, s.ok(importDocuments), adopted)
		s.write("x.csv", "id,zip\na,0\nb,+0.5\n")
		require.NotContains(t, s.ok(importDocuments+adopted), "leading zeros")
		s.write("x.csv", "id,zip\nb,01067\n")
		require.Contains(t, s.ok(importDocuments+adopted), `the column "zip" loses its leading zeros`)
		require.Equal(t, `{"id":"b","zip":1067}`, s.ok("get b '' -o raw"))
	})
}
