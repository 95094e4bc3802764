package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeaderLineSettlesAnAmbiguousHeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "Shop,York\n\nitem,cost\ntea,3\n")
		require.Contains(t, s.ends(ExitRefused, importDocuments), "in line 1 or in line 3; choose one with --header_line")
		out := s.ok(importDocuments + " --header_line 3")
		require.Contains(t, out, "1 row skipped")
		require.Contains(t, out, "--delimiter ',' --generate_keys --types item=text,cost=number")
		s.rejects(map[string]string{
			importDocuments + " --header_line 0":                        "starts at 1",
			importDocuments + " --header_line 2":                        "the next line with text is 3",
			importDocuments + " --header_line 9":                        "ends before that line",
			importDocuments + " --header_line 1 --hash_key_column item": `no column "item"`,
		})
	})
}

func TestAdoptedTypesWarnOfLostZeros(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const adopted = " --hash_key_column id --types id=text,zip=number"
		s.write("x.csv", "id,zip\na,10115\n")
		require.Contains(t, s.ok(importDocuments), adopted)
		s.write("x.csv", "id,zip\na,0\nb,+0.5\n")
		require.NotContains(t, s.ok(importDocuments+adopted), "leading zeros")
		s.write("x.csv", "id,zip\nb,01067\n")
		require.Contains(t, s.ok(importDocuments+adopted), `the column "zip" loses its leading zeros`)
		require.Equal(t, `{"id":"b","zip":1067}`, s.ok("get b '' -o raw"))
	})
}
