package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
)

// eachForm calls f for every verb and every variant, with its flags.
func eachForm(f func(v *cli.Verb, flags *pflag.FlagSet)) {
	for _, g := range append(slices.Clone(cli.Groups()), cli.NewGroup("", orderedForms())) {
		for _, v := range g.Verbs {
			flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
			v.AddFlags(flags)
			f(v, flags)
		}
	}
}

// parsed gives a verb these flags, and as many arguments as it needs.
func parsed(v *cli.Verb, args ...string) (*pflag.FlagSet, error) {
	flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	return flags, v.ParseArgs(flags, append(args, slices.Repeat([]string{"x"}, v.Min)...))
}

// A command whose name, synopsis, purpose or flags match a pattern must have the standard flags for that.
func TestAllCommandsSpellAlike(t *testing.T) {
	rules := map[string]string{
		`--(max_count|count|max_rows|max|num):int|^(\w+[_ ])?scan |--cursor:`: "limit",
		`\[ttl_in_seconds\]|ttl\w*_seconds:|^(\w*set|incr) <hash_key>`:        "ttl",
		`start_sort_key|\[hash_key\]`:                                         "from to below",
		`\[from\] \[to\]`:                                                     "from below",
		`delete .*range|--yes:`:                                               "dry_run",
		`partition_count:`:                                                    "partitions",
		`replica_count:`:                                                      "replicas",
		`.`:                                                                   "table output timeout raw columns",
	}
	for pattern, wanted := range rules {
		applies, matched := regexp.MustCompile(pattern), 0
		eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
			described := v.Use + " " + v.Short
			flags.VisitAll(func(f *pflag.Flag) { described += " --" + f.Name + ":" + f.Value.Type() })
			if !applies.MatchString(described) {
				return
			}
			matched++
			for name := range strings.FieldsSeq(wanted) {
				assert.NotNil(t, flags.Lookup(name), "%s lacks --%s", v.Use, name)
			}
		})
		assert.Positive(t, matched, pattern)
	}
}

func TestAllFlagsTakeUnitsAndKeepTheirValues(t *testing.T) {
	eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
		flags.VisitAll(func(f *pflag.Flag) {
			name := "--" + f.Name
			switch kind := f.Value.Type(); {
			case strings.HasPrefix(kind, "string") && f.Annotations == nil:
				if got, err := parsed(v, name, "one", name, "two"); err == nil {
					assert.Contains(t, got.Lookup(f.Name).Value.String(), "one,two", "%s %s", v.Use, name)
				} else {
					assert.ErrorContains(t, err, "more than once", v.Use)
				}
			case kind == "duration" || strings.HasSuffix(name, "_seconds") || strings.HasSuffix(name, "_ms"):
				got, err := parsed(v, name, "1d")
				require.NoError(t, err, v.Use)
				assert.Contains(t, []string{"24h0m0s", "86400", "86400000"}, got.Lookup(f.Name).Value.String(), "%s %s", v.Use, name)
			}
		})
	})
}

func TestAllSettingsTakeUnits(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, env := range setting.All {
			switch {
			case strings.Contains(env.Form, "seconds") && !strings.Contains(env.Form, "unix"):
				assert.Regexp(t, `"129600(000)?" of table "other"`, s.ok("envs set other "+env.Name+" 1d12h --dry-run"))
			case strings.HasPrefix(env.Form, "bytes"):
				s.ok("envs set " + env.Name + " 16MB --dry-run")
			}
		}
		s.ok("role quota r --bytes 10MB --dry-run")
		s.ok("backup create file:b --every 1w --dry-run")
		require.Contains(t, s.ok("table drop temp --reserve 1d --dry-run"), "24h")
	})
}

func TestNothingTypedIsDropped(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("table create t -e default_ttl=60 -e changes.keep=10m --partitions 4 --shards 2")
		require.Equal(t, "600 60 2", s.cells("value", "envs get t"))
		require.Contains(t, s.ok("table create t -e default_ttl=1m"), "existed already")
		require.Contains(t, s.ends(ExitFailed, "table create t -e default_ttl=5 --dry-run"), `default_ttl="60" instead of "5"`)
		s.ends(ExitNotFound, "envs del misspelt default_ttl")

		s.ok("multi_set d a 1 b json c 3")
		for _, check := range []string{"a -t bytes_equal -o 1 -o json", "a -o json -t bytes_equal -o 1", "b -t bytes_equal -o json -o json", "a -t exist -o json"} {
			require.Contains(t, s.ok("check_and_set d -s z -v 2 -c "+check), `"passed":true`)
		}
		require.Equal(t, "Set succeed.", s.ok("check_and_set d -s z -v 2 -c b -t bytes_equal -o json"))
		require.Contains(t, s.ok("scan -n 3 --limit 1"), `only "1" counts`)

		cursor := " --cursor " + s.object("scan d --limit 1")["cursor"].(string)
		s.rejects(map[string]string{
			"scan u" + cursor:                                "another hash key",
			"scan d --below c" + cursor:                      "another range",
			"scan d --prefix c" + cursor:                     "another filter",
			"scan d --reverse" + cursor:                      "another direction",
			"scan --prefix a --prefix b":                     "more than once",
			"scan --limt 3":                                  "did you mean: --limit",
			"envs set audit all audit none":                  "given twice",
			"create u --model bins -e storage.model=ordered": "given twice",
		})
	})
}

func TestEveryTTLTakesUnitsAndDoubtsADate(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"set k s 1", "set k s 1 --ttl", "multi_set k s 1 --ttl", "batch_set k s 1 --ttl", "incr k s 0 --ttl", "expire k s", "compare_exchange k s 1 1 --ttl",
			"check_and_set k -c s -t exist -s s -v 1 --ttl", "check_and_mutate k -c s -t exist set s 1", "transaction set k s 1", "transaction expire k s",
		} {
			require.Contains(t, s.ok(line+" 1500000000"), "looks like the date 2017-07-14", line)
			require.NotContains(t, s.ok(line+" 1d"), "warning", line)
			require.InDelta(t, 86400, s.object("ttl k s")["ttl_seconds"], 1, line)
		}
	})
}

func TestBoundsMeanTheSameEverywhere(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2 c 3 d 4")
		for bounds, want := range map[string]string{"--from b --to d": "b c d", "--from b --below d": "b c", "--below c": "a b"} {
			require.Contains(t, s.ok("multi_del_range k --dry-run "+bounds), fmt.Sprint(len(strings.Fields(want)), " records"))
			for _, verb := range []string{"scan", "hash_scan", "multi_get_range"} {
				require.Equal(t, want, s.cells("sort_key", verb+" k "+bounds), verb)
			}
		}
		s.rejects(map[string]string{
			"multi_del_range k": "missing", "multi_del_range k a": "incomplete", "multi_del_range k --to ''": "empty",
			"hash_scan k a b --to c": "twice", "scan k --to a --below b": "exclude",
		})
	})
}
