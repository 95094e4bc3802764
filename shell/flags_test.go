package shell_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// eachExample calls f with every verb, and a function that runs its first example with more flags on a new cluster.
func eachExample(t *testing.T, f func(t *testing.T, v *cli.Verb, run func(flags string) (int, string))) {
	// The copies from Oxia and Aerospike stop at the table's model, and package command walks their own flags.
	redis := startEmptyRedis(t)
	sources := strings.NewReplacer("10.0.0.5:6379", redis, "10.0.0.5:6648", redis, "10.0.0.5:3000", redis)
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		for _, g := range cli.Groups() {
			for _, v := range g.Verbs {
				f(t, v, func(flags string) (int, string) {
					st := stageIn(t, network)
					defer st.cluster.Close()
					defer st.session.Close()
					newWorld(st.cluster)
					st.run(t, st.here(scenery[v.Name()]))
					line := strings.ReplaceAll(exampleOf(t, v), " --dry-run", " --yes")
					status := st.run(t, st.here(sources.Replace(line))+" "+flags)
					return status, st.out.String()
				})
			}
		}
	})
}

func exampleOf(t *testing.T, v *cli.Verb) string {
	lines := strings.Split(v.Example, "\n")
	i := slices.IndexFunc(lines, func(line string) bool { return cli.Name(strings.Fields(line)) == v.Name() })
	require.GreaterOrEqual(t, i, 0, v.Name())
	return lines[i]
}

func TestFlagsOfRowsAreHeededRefusedOrWarnedOf(t *testing.T) {
	skip.IfShort(t)
	eachExample(t, func(t *testing.T, v *cli.Verb, run func(string) (int, string)) {
		if v.Name() == "watch" { // which passes its flags on
			return
		}
		for _, flag := range []string{"--sort", "--columns"} {
			status, out := run(flag + " no_such_column")
			if status == cli.ExitOK {
				assert.Contains(t, out, flag+" has no effect", v.Name())
			}
		}
		if (v.Writes || v.Copies || v.Deletes || v.Changes) && v.ShowsRows == nil {
			status, out := run("--like junk")
			assert.Equal(t, cli.ExitUsage, status, v.Name())
			assert.Contains(t, out, "--like works only on printed rows", v.Name())
		}
	})
}

// A warning after the change would come too late.
func TestChangesReadOrRefuseEachOfTheirFlags(t *testing.T) {
	skip.IfShort(t)
	samples := map[string]string{"bool": "true", "duration": "1h"}
	eachExample(t, func(t *testing.T, v *cli.Verb, run func(string) (int, string)) {
		if !v.Writes && !v.Copies && !v.Deletes && !v.Changes || v.Flags == nil {
			return
		}
		flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
		v.Flags(flags)
		flags.VisitAll(func(f *pflag.Flag) {
			_, out := run("--" + f.Name + "=" + cmp.Or(samples[f.Value.Type()], "1"))
			if !strings.Contains(f.Usage, "old scripts") {
				assert.NotContains(t, out, "has no effect on this command", "%s --%s", v.Name(), f.Name)
			}
		})
	})
}
