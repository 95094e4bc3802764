package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

var acceptAdvice = regexp.MustCompile(`add( --accept .*); --strict=false`)

// stopsStrictly requires that a command changes nothing, and returns the flags that its error advises.
func (s *testShell) stopsStrictly(line, cause string) (flags string) {
	s.t.Helper()
	before := s.records("temp")
	out := s.ends(ExitRefused, line)
	require.Contains(s.t, out, cause)
	require.Regexp(s.t, acceptAdvice, out)
	require.Equal(s.t, before, s.records("temp"))
	return acceptAdvice.FindStringSubmatch(out)[1]
}

func TestEveryImportAndChangeByFilterCanBeStrict(t *testing.T) {
	eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
		changesByFilter := flags.Lookup("where") != nil && (v.Writes || v.Deletes)
		loads := strings.HasSuffix(v.Name(), "import") || v.Name() == "copy_data"
		assert.Equal(t, changesByFilter || loads, flags.Lookup("strict") != nil, v.Name())
	})
}

func TestStrictChangeStopsAtAnyWarning(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, verb := range []string{"delete", "clear_data", "update --set 'n = 2'"} {
			s.ok(`set u1 s '{"n":1}'`)
			line := verb + " --strict --yes --where 'n = 1' --hex --b64"
			s.stopsStrictly(line+" --dry-run --accept flag-repeated", "no effect")
			flags := s.stopsStrictly(line, "no effect")
			require.Contains(t, s.ok(line+flags), "no effect", "an accepted warning is still printed")
			require.NotContains(t, s.ok("scan -o raw"), `"n":1`, line)
		}
	})
}

func TestStrictChangeReportsAnOutageAsSuch(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Meta(0).Stop()
		for _, verb := range []string{"delete", "clear_data", "update --set n=2"} {
			require.NotContains(t, s.ends(ExitUnreachable, verb+" --where 'n != 1' --strict --yes"), "--accept")
		}
	})
}

func TestSourcesOfStrictMode(t *testing.T) {
	t.Setenv("ARION_AS_WRITTEN", "1") // which must not disable it
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "update --where 'n != 1' --set 'n = 1' --limit 1 --limit 2"
		s.ok("set u1 s '{}'")
		s.ok("ctx add careful " + meta0 + " --default_table temp --default_strict")
		s.ok(line)
		s.ok("cc careful")
		require.Contains(t, s.ok("config show --origin -o csv"), "strict,true,profile careful")
		s.stopsStrictly(line, "more than once")
		s.ok(line + " --strict=false")
		s.Strict = new(false)
		s.ok(line)
		s.Strict = new(true)
		s.ok("cc " + meta0)
		s.stopsStrictly(line+" --table temp", "more than once")
	})
}

func TestStrictImportStopsBeforeItsFirstWrite(t *testing.T) {
	const rows, byID = "id,name\n1,Ada\n2,Bob\n", "--hash_key_column id --spread"
	for _, c := range []struct {
		cause, file, flags string
		exit               int
	}{
		{"looks like a total", rows + "Total,2\n", byID, ExitOK},
		{"--allow_short_rows", rows + "3\n", byID, ExitFailed},
	} {
		scenario(t, c.cause, func(t *testing.T, s *testShell) {
			s.write("x.csv", c.file)
			line := "import x.csv -b 1 -o csv " + c.flags
			flags := s.stopsStrictly(line+" --strict", c.cause)
			require.Equal(t, flags, s.stopsStrictly(line+" --strict --dry-run", c.cause))
			require.NoFileExists(t, "x.csv.rejects")
			require.Equal(t, s.ends(c.exit, line+" --table other"), s.ends(c.exit, line+" --strict"+flags))
			require.Equal(t, s.records("other"), s.records("temp"))
		})
	}
	scenario(t, "a later file", func(t *testing.T, s *testShell) {
		const line = "import a.csv b.csv --strict " + byID
		s.write("a.csv", rows)
		s.write("b.csv", "id,name\nTotal,2\n")
		flags := s.stopsStrictly(line, "b.csv: line 2")
		s.write("b.csv", "other,columns\n3,4\n")
		s.ends(ExitUsage, line+flags)
		require.Zero(t, s.kv.Len("temp"))
		s.write("b.csv", "id,name\n3,Cleo\nTotal,3\n")
		s.ok(line + flags)
	})
	scenario(t, "a pipe", func(t *testing.T, s *testShell) {
		const line = "import - --strict -b 1 " + byID
		s.Stdin = strings.NewReader(rows + "Total,2\n")
		s.stopsStrictly(line, "total")
		s.Stdin = strings.NewReader(rows)
		s.ok(line)
		require.Equal(t, 2, s.kv.Len("temp"))
	})
	scenario(t, "a resumed run", func(t *testing.T, s *testShell) {
		const line = "import x.csv -b 1 " + byID
		s.write("x.csv", rows+"3\n4,Dan\nTotal,4\n")
		resume := regexp.MustCompile(` --resume \S+`).FindString(s.ends(ExitFailed, line+" --max_errors 1"))
		flags := s.stopsStrictly(line+resume+" --strict", "stops at 2 warnings")
		s.ends(ExitFailed, line+resume+" --strict"+flags) // for the earlier reject
		require.Equal(t, 4, s.kv.Len("temp"))
	})
}
