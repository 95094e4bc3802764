package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/fakekv"
)

func TestExpiryTimesSurviveRoundTrips(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "hash_key,sort_key,value,expires,base64_columns\nk,s,v,2040-05-06T07:08:09Z,\n"
		s.write("x.csv", file)
		s.ok("import x.csv")
		for _, name := range []string{"x.jsonl", "x.bin.zst", "x.tsv.gz", "x.csv"} {
			time.Sleep(700 * time.Millisecond) // on the simulated clock
			s.ok("export --overwrite " + name)
			s.ok("del k s")
			s.ok("import " + name)
		}
		require.Equal(t, file, s.read("x.csv"))
	})
}

func TestResumeFileOfAnEarlierReleaseOverwritesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const state = `{"format":%d,"file":"x","table":"temp","scope":"import x%s","records":1,"written":1}`
		s.write("x", "hash_key,value\na,1\nb,2\n")
		s.ok("set a '' newer")
		s.write("old", fmt.Sprintf(state, 1, ""))
		require.Contains(t, s.ends(ExitUsage, "import x --resume old"), "an earlier release")
		for _, format := range []int{2, 3, 4} {
			s.write("old", fmt.Sprintf(state, format, ""))
			require.EqualValues(t, 2, s.object("import x --resume old")["written"])
			require.Equal(t, `"newer"`, s.ok("get a ''"))
		}

		const change = `{"Metadata":{"WriteTimestampMicros":%d},"Keys":{"id":{"S":"c"}},"NewImage":{"id":{"S":"c"}}}`
		const flags = " --hash_key_column=id --document=true"
		s.write("x", fmt.Sprintf(change+"\n"+change, 1, 2))
		s.write("old", fmt.Sprintf(state, 3, flags))
		require.Contains(t, s.ends(ExitUsage, "import x --resume old"+flags), "an earlier release")
		require.Equal(t, 2, s.kv.Len("temp"))
	})
}

func TestLastOfRepeatedKeysRemains(t *testing.T) {
	for _, size := range []int{1, 2, 100} {
		scenario(t, fmt.Sprint(size), func(t *testing.T, s *testShell) {
			s.write("x.csv", "hash_key,value,ttl_seconds\nk,1,10\nl,1,\nk,2,20\nk,3,\n")
			result := s.object(fmt.Sprint("import x.csv --accept duplicate-key -b ", size))
			require.EqualValues(t, 4, result["written"])
			require.Regexp(t, "line 2 and line 4 .* 2 records would be lost", result["warnings"])
			require.Equal(t, "3", s.ok("get k '' -o raw"))
		})
	}
	scenario(t, "unless it is refused", func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\nk,1\nk,2\n")
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Error: "ERR_INVALID_DATA"})
		require.Contains(t, s.ends(ExitFailed, "import x.csv --accept duplicate-key"),
			`1 record imported into "temp", 1 rejected`)
		require.Equal(t, "1", s.ok("get k '' -o raw"))
	})
}

func TestFileWithoutRowsImportsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "sku,price\n")
		for _, flags := range []string{"--hash_key_column sku --spread", "--document", "--document --strict"} {
			require.Contains(t, s.ok("import x.csv "+flags), "0 records imported")
		}
		s.refusesImport("import x.csv --hash_key_column id --spread", `no column "id"`)
		s.write("x.csv", "Forbidden\n")
		s.refusesImport("import x.csv --document", "looks like data")
		s.write("x.csv", "\n")
		require.Contains(t, s.ok("import x.csv --hash_key_column sku --spread"), "0 records imported")
		s.ends(ExitNotFound, "import x.csv --table missing")
	})
}

func TestDryRunWritesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		file := "sku;price\nbroken\n"
		for i := range 15 {
			file += fmt.Sprintf("k%d;0%d\n", i, i)
		}
		s.write("x.csv", file)
		text := s.ends(ExitFailed, "import x.csv --hash_key_column sku --spread --ttl 1d --dry-run -b 4")
		require.Regexp(t, `3 +"k0" +"price" +"00" +2030-01-02T00:00:01Z`, text)
		require.Contains(t, text, `"k9"`)
		require.NotContains(t, text, `"k10"`)
		require.Contains(t, text, "15 records would be imported")
		require.Contains(t, text, "warning: rejected line 2: ")
		require.Zero(t, s.kv.Len("temp"))
		require.NoFileExists(t, "x.csv.rejects")
	})
}

func TestEditedLineOfBinsIsFoundUnderItsNewName(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("bins operate cats tom write lives=9")
		line := s.ok("bins export -")
		s.write("x", strings.Replace(line, "tom", "kit", 1)+"\n"+strings.Replace(line, "cats", "pets", 1))
		require.Contains(t, s.ok("bins import x"), "line 1 and 1 more: the digest")
		require.Equal(t, `"cats" "kit" : {"lives":9}`, s.ok("bins get cats kit"))
		require.Equal(t, `"pets" "tom" : {"lives":9}`, s.ok("bins get pets tom"))
	})
}

func TestOrderedTablesSurviveAFile(t *testing.T) {
	for _, file := range []string{"x.jsonl", "x.csv.gz"} {
		scenario(t, file, func(t *testing.T, s *testShell) {
			source, target := s.kv.OrderedPartitions("o", 4), s.kv.OrderedPartitions("same", 4)
			s.kv.OrderedPartitions("fewer", 2)
			s.ok("use o")
			s.ok(`set '/a\n' hex:ff00 --index state=new`)
			for i := range 8 {
				s.ok(fmt.Sprintf("set /q/%d =%d --partition_key queue", i, i))
			}
			s.ok("set /lock me --ephemeral 1m")
			require.Regexp(t, `(?s)^9 records .*ephemeral.*: 1$`, s.ok("export "+file))
			require.EqualValues(t, 9, s.object("import --table same " + file)["written"])
			for i := range source {
				require.ElementsMatch(t, permanentPuts(source[i]), permanentPuts(target[i]))
			}
			require.Contains(t, s.ends(ExitFailed, "import --table fewer "+file), "in a table of 4 partitions")
		})
	}
	scenario(t, "printed, and from documents", func(t *testing.T, s *testShell) {
		s.useOrdered(`'C:\new'`)
		s.write("x.csv", s.ok("scan -o csv"))
		s.ok(`del 'C:\new'`)
		s.ok("import x.csv")
		require.Equal(t, "v", s.ok(`get 'C:\new' -o raw`))
		s.write("x.json", `[{"path":"/a", "n":1}]`)
		s.ok("import x.json --key_column path --document")
		require.Equal(t, `{"path":"/a","n":1}`, s.ok("get /a -o raw"))
		s.ends(ExitUsage, "export x.bin")
	})
}

func permanentPuts(partition *fakekv.Steps) (puts []string) {
	for _, step := range partition.Sent() {
		if step.Act == kv.ActPut && step.Session == kv.NoSession {
			puts = append(puts, fmt.Sprintf("%q %q %q", step.Key, step.Value, step.Indexes))
		}
	}
	return puts
}

func TestMistakesInTheFlagsOfImport(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\nk,v\n")
		s.ok("export x.bin")
		s.rejects(map[string]string{
			"import x.csv --ttl soon": "--ttl", "import x.csv --ttl=-5": "--ttl",
			"import x.csv --ttl 1d --no_ttl": "cannot be combined with",
			"import x.csv --delimiter ab":    "--delimiter", "import x.csv --encoding morse": "morse",
			"import x.csv --time_zone Mars": "Mars",
			"import x.csv --date_order ymd": "--date_order", "import x.bin --spread": "binary", "bins import x.csv --key_type float": "--key_type",
		})
		require.Zero(t, s.kv.Len("temp"))
	})
}
