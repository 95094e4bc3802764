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
	"github.com/arionkv/arion/ops/metacmd"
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
		`--(max_count|count|max_rows|max|num):int|^(\w+[_ ])?scan |^multi_get|--cursor:`: "limit",
		`\[ttl_in_seconds\]|ttl\w*_seconds:|^(\w*set|incr) <hash_key>`:                   "ttl",
		`start_sort_key|\[hash_key\]`:                                                    "from to below",
		`\[from\] \[to\]`:                                                                "from to below",
		`delete .*range|--yes:`:                                                          "dry_run",
		`partition_count:`:                                                               "partitions",
		`replica_count:`:                                                                 "replicas",
		`.`:                                                                              "table output timeout raw columns",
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

func TestAllDurationsTakeDays(t *testing.T) {
	eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
		flags.VisitAll(func(f *pflag.Flag) {
			kind, name := f.Value.Type(), "--"+f.Name
			if kind == "duration" || kind != "string" && (strings.HasSuffix(name, "_seconds") || strings.HasSuffix(name, "_ms")) {
				got, err := parsed(v, name, "1d")
				require.NoError(t, err, v.Use)
				assert.Contains(t, []string{"24h0m0s", "86400", "86400000"}, got.Lookup(f.Name).Value.String(), "%s %s", v.Use, name)
			}
		})
	})
}

// Each value of a repeated flag is kept, or the user is told.
func TestNoRepeatedFlagIsDroppedInSilence(t *testing.T) {
	values := map[string][2]string{"bool": {"true", "false"}, "duration": {"3s", "4s"}}
	eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
		flags.VisitAll(func(f *pflag.Flag) {
			pair, special := values[f.Value.Type()]
			if !special {
				pair = [2]string{"3", "4"}
			}
			got := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
			warnings, err := v.Parse(got, append([]string{"--" + f.Name + "=" + pair[0], "--" + f.Name + "=" + pair[1]}, slices.Repeat([]string{"x"}, v.Min)...))
			if !strings.Contains(got.Lookup(f.Name).Value.String(), "3,4") {
				assert.Contains(t, fmt.Sprint(warnings, err), "--"+f.Name+" is given more than once", v.Use)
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
		require.Contains(t, s.ok("table create t -e default_ttl=1m"), "already exists, and is ready")
		require.Contains(t, s.ends(ExitFailed, "table create t -e default_ttl=5 --dry-run"), `default_ttl="60" instead of "5"`)
		require.Contains(t, s.ends(ExitUsage, "envs del misspelt default_ttl"), "neither a table nor a setting")

		s.ok("multi_set d a 1 b json c 3")
		for _, check := range []string{"a -t bytes_equal -o 1 -o json", "a -o json -t bytes_equal -o 1", "b -t bytes_equal -o json -o json", "a -t exist -o json"} {
			require.Contains(t, s.ok("check_and_set d -s z -v 2 -c "+check), `"passed":true`)
		}
		require.Equal(t, "Set succeed.", s.ok("check_and_set d -s z -v 2 -c b -t bytes_equal -o json"))

		cursor := " --cursor " + s.object("scan d --limit 1")["cursor"].(string)
		s.rejects(map[string]string{
			"scan u" + cursor:                                         "a different hash key",
			"scan d --below a" + cursor:                               "a different range",
			"scan d --prefix c" + cursor:                              "a different filter",
			"scan d --reverse" + cursor:                               "a different direction",
			"clear_data --prefix ab --prefix a":                       "more than once",
			"scan --limt 3":                                           "did you mean: --limit",
			"check_and_set d -c a -t exist -s x -v 1 -s y -v 2":       "more than once",
			"check_and_set d -c a -t bytes_equal -o 1 -o 2 -s x -v 1": "more than once",
			"grant ada reader t --part a --part b":                    "more than once",
			"compact start t -a other":                                "conflicts with the argument",
			"table double t 8 -p 16":                                  "conflicts with the argument",
			"table stat t -a other":                                   "conflicts with the argument",
			"node disk a:1 -n b:1":                                    "conflicts with the argument",
		})
	})
}

// Scripts override their own defaults, so the command runs as it always did.
func TestValueThatIsOverriddenGetsAWarning(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for line, want := range map[string]string{
			"scan -n 3 --limit 1":                                      "--max_count is given more than once",
			"set k s v --ttl 5 --ttl 1d":                               "--ttl is given more than once",
			"envs set business.info a business.info b":                 "business.info is given more than once",
			"create u --model bins -e storage.model=ordered --dry-run": "storage.model is given more than once",
			"create u --ikv id -e ikv.primary_key=other --dry-run":     "--ikv has no effect",
			"table list -j -o csv":                                     "--output has no effect beside --json",
			"scan --hex --b64":                                         "--hex has no effect beside --b64",
			"full_scan -t 900 --timeout 2s":                            "no effect beside --timeout_ms",
			"envs get temp --table other":                              "--table has no effect",
			"envs set temp audit none --table other":                   "--table has no effect",
			"table list -p te":                                         "no effect without --match_type",
		} {
			assert.Contains(t, s.ok(line), want, line)
		}
		s.rejects(map[string]string{"batch_set a b 1 a b 2": "given twice"})
		require.InDelta(t, 86400, s.object("ttl k s")["ttl_seconds"], 1)
		require.Contains(t, s.ok("envs get"), "business.info = b")
		require.NotContains(t, s.ok("scan --prefix s --prefix s -n 5 --limit 5"), "warning")
	})
}

func TestTableMayBeNamedByFlag(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set other business.info mine")
		for _, verb := range []string{"table show", "describe"} {
			require.Equal(t, "other", s.cells("table", verb+" --table other"))
			require.Equal(t, "temp", s.cells("table", verb))
		}
		require.Equal(t, "mine", s.cells("value", "envs get --table other"))
		s.ok("envs del business.info --table other")
		require.Empty(t, s.cells("value", "envs get other"))
		s.rejects(map[string]string{"table drop --table other": "missing"})
	})
}

func TestClusterSettingsTakeUnits(t *testing.T) {
	for typed, sent := range map[string]string{
		"replica_repair_delay 1d": "replica_repair_delay 24h0m0s", "replica_repair_delay default": "replica_repair_delay default",
		"shard_size 32GB": "shard_size 32", "shard_size 1073741824": "shard_size 1073741824", "shard_size 512MB": "shard_size 512MB",
	} {
		scenario(t, typed, func(t *testing.T, s *testShell) {
			s.says(metacmd.Setting.Name, "[]")
			s.ok("cluster settings " + typed)
			require.Contains(t, s.asked(metacmd.Setting.Name), sent)
		})
	}
}

func TestEveryTTLTakesUnitsAndRefusesADate(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"set k s 1", "set k s 1 --ttl", "multi_set k s 1 --ttl", "batch_set k s 1 --ttl", "incr k s 0 --ttl", "expire k s", "compare_exchange k s 1 1 --ttl",
			"check_and_set k -c s -t exist -s s -v 1 --ttl", "check_and_mutate k -c s -t exist set s 1", "transaction set k s 1", "transaction expire k s",
		} {
			require.Contains(t, s.ends(ExitUsage, line+" 1500000000"), "looks like the date 2017-07-14", line)
			require.Contains(t, s.ends(ExitUsage, line+" 20270131"), "2027-01-31, but would mean 234 days", line)
			s.ok(line + " 20270131s")
			require.NotContains(t, s.ok(line+" 20736000"), "warning", line)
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
		for _, verb := range []string{"scan", "hash_scan", "multi_get_range", "multi_get", "multi_get_sortkeys"} {
			require.Equal(t, "a b", s.cells("sort_key", verb+" k --limit 2"), verb)
		}
		s.rejects(map[string]string{
			"multi_del_range k": "missing", "multi_del_range k a": "incomplete", "multi_del_range k --to ''": "empty",
			"hash_scan k a b --to c": "twice", "scan k --to a --below b": "cannot be combined",
		})
	})
}
