package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/warn"
	"github.com/arionkv/arion/test/fakekv"
)

func parsedFlags(t *testing.T, line string) *shellFlags {
	s, set := new(shellFlags), pflag.NewFlagSet("", pflag.ContinueOnError)
	s.add(set)
	require.NoError(t, set.Parse(strings.Fields(line)))
	return s
}

// A flag wins over the environment, that over the profile. A profile lends nothing to another cluster.
func TestPrecedenceOfSettings(t *testing.T) {
	isolate(t)
	for _, name := range []string{"used", "other"} {
		require.NoError(t, profile.Default().Put(&profile.Profile{Name: name, Metas: []string{name + ":1"}, Table: name, Cert: "/" + name}))
	}
	require.NoError(t, profile.Default().Use("used"))
	for _, tc := range []struct{ env, flags, want string }{
		{"", "", "[used:1] used /used"},
		{"ARION_TABLE=env", "", "[used:1] env /used"},
		{"ARION_TABLE=env", "--table flag", "[used:1] flag /used"},
		{"ARION_CTX=other", "", "[other:1] other /other"},
		{"ARION_CTX=other", "--meta a:1,,b:1", "[a:1 b:1]"},
		{"ARION_META=env:1", "", "[env:1]"},
		{"ARION_META=env:1", "--ctx other", "[other:1] other /other"},
	} {
		t.Run(tc.env+tc.flags, func(t *testing.T) {
			if name, value, ok := strings.Cut(tc.env, "="); ok {
				t.Setenv(name, value)
			}
			o, err := parsedFlags(t, tc.flags).options()
			require.NoError(t, err)
			require.Equal(t, tc.want, strings.TrimSpace(fmt.Sprintln(o.Metas, o.Table, o.Proof.Cert)))
		})
	}
}

func TestClusterFlagsAreTakenFromAnywhereButData(t *testing.T) {
	s := parsedFlags(t, "")
	rest := s.take(strings.Fields("set --meta a:1 h --cert=x=y --ttl 5 -- --meta b:1"))
	require.Equal(t, "set h --ttl 5 -- --meta b:1", strings.Join(rest, " "))
	require.Equal(t, []string{"a:1", "x=y"}, []string{s.metas, s.cert})
}

func TestRepeatedFlagsOfTheProgram(t *testing.T) {
	isolate(t)
	o, err := parsedFlags(t, "--table a --table b --timeout 500 --meta a:1 --meta a:1").options()
	require.NoError(t, err)
	require.Equal(t, "b 500ms", fmt.Sprint(o.Table, " ", o.Timeout))
	require.Equal(t, []warn.Warning{cli.Repeated("--table")}, o.Warnings)
	expect(t, "-o csv shell -o json -e version", 0, "--output is given more than once")
	expect(t, "shell -e no_such_command -e version", statusUsage, "no_such_command")
}

func TestFlagsAndStatusOfScripts(t *testing.T) {
	isolate(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 2)
	t.Setenv("ARION_META", cluster.Metas()[0])
	t.Setenv("ARION_TABLE", "temp")
	require.NoError(t, os.WriteFile("script", []byte("no_such_command\nset h s ${v}\n"), 0o600))
	const notFound = 4

	expect(t, "shell -f script --var v=a=b", statusUsage, "no_such_command")
	expect(t, "get h s", notFound, "")
	expect(t, "shell -f script --var v=a=b --keep-going", statusUsage, "no_such_command")
	for flag, want := range map[string]string{"": `"a=b"`, "--hex": "hex:613d62", "--b64": "b64:YT1i", "--escape-all": `\x61`} {
		expect(t, flag+" get h s", 0, want)
	}
}

func TestEachSettingKnowsWhereItIsFrom(t *testing.T) {
	isolate(t)
	require.NoError(t, profile.Default().Put(&profile.Profile{Name: "prod", Metas: []string{"m:1"}, Timeout: "7s", Output: "csv"}))
	t.Setenv("ARION_OUTPUT", "json")
	t.Setenv("ARION_PASSWORD", "secret")
	o, err := parsedFlags(t, "--ctx prod --user ada").options()
	require.NoError(t, err)
	require.Equal(t, "7s json ada secret", fmt.Sprintf("%v %v %v %v", o.Timeout, o.Format, o.Proof.User, o.Proof.Password))
	for name, want := range map[string]string{
		"context": "flag --ctx", "meta": "profile", "timeout": "profile", "output": "environment ARION_OUTPUT", "table": "default",
	} {
		require.Equal(t, want, o.Origins[name], name)
	}
}

func TestNoFlagOfTheProgramTakesDryRunAsItsValue(t *testing.T) {
	isolate(t)
	for _, line := range []string{
		"--table --dry-run ctx list", "ctx list --cert --dry-run", "shell --table --dry-run --table a -e version",
	} {
		expect(t, line, statusUsage, "requires a value, but is followed by the flag --dry-run")
	}
}

func TestNoFlagOfTheProgramSwallowsAnother(t *testing.T) {
	isolate(t)
	for _, line := range []string{
		"--table --ctx=trial ctx list", "--table --ctx trial ctx list", "-q --user --meta=a:1 ctx list",
		"--table -h ctx list", "ctx list --cert --ctx=trial", "shell --var --ctx=trial -e version",
	} {
		expect(t, line, statusUsage, "requires a value, but is followed by the flag -")
	}
	expect(t, "--table --other stray ctx list", statusUsage, `argument "stray" before the command`)
	for _, line := range []string{"--table=--ctx ctx list", "--table -old ctx list", "--table shell ctx list"} {
		expect(t, line, 0, "")
	}
}

func TestStrictModeComesFromTheFlagOrTheEnvironment(t *testing.T) {
	isolate(t)
	const show = "-o csv config show --origin"
	expect(t, show, 0, "strict,false,default")
	expect(t, "--strict "+show, 0, "strict,true,flag --strict")
	t.Setenv("ARION_STRICT", "1")
	expect(t, show, 0, "strict,true,environment ARION_STRICT")
	expect(t, "--strict=false "+show, 0, "strict,false,flag --strict")
	t.Setenv("ARION_STRICT", "always")
	expect(t, show, statusUsage, "must be 1 or 0")
}

func TestTheShellCanBePinnedToAClusterID(t *testing.T) {
	isolate(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 1)
	identity := &arion.MetasResponse{ClusterID: 222, Metas: cluster.Metas(), Servers: []string{cluster.Node(0).Addr()}}
	cluster.Script(fakekv.Match{RPC: frame.RPCArionMetas}, 0, fakekv.Action{Reply: identity})
	meta := cluster.Metas()[0]
	const set, refusal = " --table temp set a b c", "its id is 222, but the client is pinned to 111"

	expect(t, "--meta "+meta+" cluster info", 0, "222")
	expect(t, "--meta "+meta+" --cluster-id 111"+set, cli.ExitUnreachable, refusal)
	expect(t, "--meta "+meta+set+" --cluster-id 111", cli.ExitUnreachable, refusal)
	expect(t, "ctx add old "+meta+" --cluster-id 111", statusUsage, "--pin_cluster_id")
	for _, bad := range []string{"--cluster-id=", "--cluster-id 0", "--cluster-id prod"} {
		expect(t, bad+set, statusUsage, "must be a positive number")
	}
	expect(t, "ctx add old "+meta+" --pin_cluster_id=", statusUsage, "")
	expect(t, "ctx add old "+meta+" --pin_cluster_id 111", 0, "")
	expect(t, "--ctx old"+set, cli.ExitUnreachable, refusal)
	load := " bench --meta " + meta + " --table temp --workload load --quiet"
	expect(t, "--cluster-id 111"+load, statusFailed, refusal)
	expect(t, load+" --cluster-id 111", statusFailed, refusal)
	expect(t, "--cluster-id prod"+load, statusUsage, "must be a positive number")
	t.Setenv("ARION_CLUSTER_ID", "111")
	expect(t, load, statusFailed, refusal)
	expect(t, "--meta "+meta+set, cli.ExitUnreachable, refusal)
	require.Zero(t, cluster.Len("temp"))
	expect(t, "--ctx old --cluster-id 222"+set, 0, "")
	require.Equal(t, 1, cluster.Len("temp"))
}
