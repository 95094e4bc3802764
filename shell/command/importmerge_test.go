package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportMergesFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set a '' '{"id":"a","n":1.50,"home":{"city":"York","zip":1},"tags":[1],"more":{"k":1}}' --ttl 1h`)
		s.ok(`set c '' 'plain text'`)
		s.write("x.jsonl", `{"id":"a","home":{"zip":2.10},"tags":[2],"more":{},"x = 1, ?":"<\"&>","gone":null}
{"id":"b","home":{"zip":3},"more":{}}
{"id":"c","n":1}
`)
		for range 2 {
			s.ends(ExitFailed, "import x.jsonl --document --merge")
			require.Equal(t, `{"id":"a","n":1.50,"home":{"city":"York","zip":2.10},"tags":[2],"more":{"k":1},`+
				`"x = 1, ?":"<\"&>","gone":null}`, s.ok("get a '' -o raw"))
			require.Equal(t, `{"id":"b","home":{"zip":3},"more":{}}`, s.ok("get b '' -o raw"))
			require.Equal(t, "plain text", s.ok("get c '' -o raw"))
			require.Equal(t, 1, strings.Count(s.read("x.jsonl.rejects"), "\n"))
			require.InDelta(t, 3600, s.object("ttl a ''")["ttl_seconds"], 1, "the expiry is kept")
		}
		s.write("x.csv", "id,until\na,2040-01-02T03:04:05Z\n")
		s.ok(importByID + " --merge --expires_column until")
		require.Contains(t, s.ok("export - -F csv --hash_key a"), "}\",2040-01-02T03:04:05Z")
	})
}

func TestImportMergesWideRowsInTheirOrder(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		wide := `{"id":"a"`
		for i := range 200 {
			wide += fmt.Sprintf(`,"f%d":%d`, i, i)
		}
		s.write("x.jsonl", wide+`,"n":1}`+"\n"+`{"id":"a","n":2}`+"\n"+`{"id":"a","m":3}`+"\n")
		s.ok("import x.jsonl --document --merge --accept duplicate-key")
		require.Equal(t, wide+`,"n":2,"m":3}`, s.ok("get a '' -o raw"))
	})
}

func TestImportSkipsExistingRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set a '' old")
		s.write("x.csv", "hash_key,value\na,new\nb,first\nb,second\n")
		s.refusesImport("import x.csv --no_overwrite", "keeps the first row")
		result := s.object("import x.csv --no_overwrite --accept duplicate-key -q")
		require.EqualValues(t, 1, result["written"])
		require.EqualValues(t, 2, result["kept"])
		require.Equal(t, "old first", s.cells("value", "scan --sort hash_key"))

		s.refusesImport("import x.csv --no_overwrite --merge", "cannot be combined")
		s.refusesImport("import x.csv --merge --spread", "--document")
		s.write("x.csv", "name,n\nAda,1\n")
		s.refusesImport("import x.csv --document --merge", "--hash_key_column")
		s.refusesImport("import x.csv --document --no_overwrite", "--hash_key_column")
	})
}

func TestImportUnderOneHashKeyWithRetention(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "at,id\n2040-01-01T10:00:00Z,7\n2040-01-01T11:00:00Z,7\n")
		const line = "import x.csv --document --constant_hash_key d1"
		s.refusesImport(line, "--sort_key_column")
		s.refusesImport(line+" --hash_key_column id", "cannot be combined")
		s.refusesImport(line+" --generate_keys", "cannot be combined")
		s.refusesImport("import x.csv --document --constant_hash_key '' --sort_key_column at", "is empty")
		s.refusesImport(line+" --sort_key_column at --expires_after 30d", "--expires_column")
		s.refusesImport(line+" --sort_key_column at --expires_column at --expires_after never", "--expires_after")

		s.ok(line + " --sort_key_column at --expires_column at --expires_after 30d --strict")
		require.Equal(t, "d1 d1", s.cells("hash_key", "scan"))
		exported := s.ok("export - -F csv")
		require.Contains(
			t,
			exported,
			`d1,2040-01-01T10:00:00Z,"{""at"":""2040-01-01T10:00:00Z"",""id"":7}",2040-01-31T10:00:00Z`,
		)
		require.Contains(t, exported, "2040-01-31T11:00:00Z")
	})
}

func TestWholeTableCommandsSelectLikeScan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set d1 a1 x a2 y b1 x b2 xy c1 x")
		s.ok("multi_set d2 a1 x b1 x")
		for flags, want := range map[string]int{
			"": 5, "--prefix b": 2, "--from a2 --below b2": 2, "--from a2 --to b2": 3, "--from b --suffix 1": 2,
			"--value_equals x --below c": 2, "--value_contains y --contains 2": 2, "--from z": 0, "--to '' --prefix ''": 5,
			`--where '$value = "x"' --from b`: 2,
		} {
			require.Contains(t, s.ok("scan d1 --count -o jsonl "+flags), fmt.Sprint(":", want), flags)
			require.EqualValues(t, want, s.object("count d1 " + flags)["count"], flags)
			flags = " --hash_key d1 " + flags
			require.Contains(t, s.ok("count_data -o jsonl"+flags), fmt.Sprint(":", want), flags)
			require.Equal(t, want, strings.Count(s.ok("export - -q"+flags), `"hash_key"`), flags)
			require.EqualValues(t, want, s.object("copy_data -a other --dry-run" + flags)["would_copy"], flags)
			require.Empty(t, s.cells("hash_key", "scan --table other"))
			require.EqualValues(t, want, s.object("copy_data -a other" + flags)["copied"], flags)
			s.ok("clear_data --yes --table other")
		}
		s.rejects(map[string]string{
			"export x --from a":                         "--hash_key",
			"export x --hash_key ''":                    "is empty",
			"export x --hash_key d1 --hash_prefix d":    "cannot be combined",
			"copy_data -a other --hash_key d1 -p 0":     "cannot be combined",
			"count d1 --to a --below b":                 "cannot be combined",
			"copy_data -a other --hash_key d1 --below=": "empty",
		})
	})
}
