package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/internal/raft/logtest"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/test/fakekv"
)

// isolate keeps the settings of whoever runs the tests out of them.
func isolate(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "ARION_") {
			t.Setenv(name, "")
			require.NoError(t, os.Unsetenv(name))
		}
	}
	t.Chdir(t.TempDir())
	t.Setenv(profile.FileEnv, "profiles.json")
}

// runLine runs a command line and gives its status, and all that it printed.
func runLine(t *testing.T, line string) (int, string) {
	out, err := os.Create("output")
	require.NoError(t, err)
	defer out.Close()
	defer func(stdout, stderr *os.File) { os.Stdout, os.Stderr = stdout, stderr }(os.Stdout, os.Stderr)
	os.Stdout, os.Stderr = out, out
	status := execute(strings.Fields(line))
	text, err := os.ReadFile(out.Name())
	require.NoError(t, err)
	return status, string(text)
}

func expect(t *testing.T, line string, status int, text string) {
	t.Helper()
	got, printed := runLine(t, line)
	assert.Equal(t, status, got, "arion %s: %s", line, printed)
	assert.Contains(t, printed, text, "arion %s", line)
}

func TestMistakesAreNamedAndExitWithTwo(t *testing.T) {
	isolate(t)
	require.NoError(t, os.WriteFile("typo.toml", []byte("[rpc]\nlisen = 1\n"), 0o600))
	for line, text := range map[string]string{
		"--nope":                           "--nope",
		"frobnicate":                       "frobnicate",
		"help frobnicate":                  "frobnicate",
		"frobnicate --help":                "frobnicate",
		"onebox":                           "--dir is required",
		"onebox --dir d --table t:3":       "power of two",
		"onebox --dir d --metas 2":         "1, 3 or 5",
		"meta --config typo.toml":          "lisen",
		"meta recover --config none.toml":  "none.toml",
		"replica drain --config typo.toml": "lisen",
		"replica --also-port 65536":        "also-port",
		"offline verify .":                 "not a node's data directory",
		"offline verfy .":                  "verfy",
		"cert int":                         `"int"`,
		"bench --table t -o xml":           "xml",
		"follow --dir d":                   "--table is required",
		"--table t follow":                 "--dir is required",
		"shell -e a -f b":                  "execute",
		"shell --var =1":                   "name=value",
		"--timeout 0s ls":                  "--timeout",
		"--hex --raw ls":                   "only one of",
		"--ctx none ls":                    "arion ctx list",
		"--ctx c ls --meta m:1":            "use only one of them",
		// These must not go to the default cluster instead.
		"--timeout 1ms ls --ctx":                        "--ctx needs a value",
		"--timeout 1ms ls --ctx=":                       "--ctx needs a value",
		"--ctx test bench --meta 127.0.0.1:1 --table t": "--ctx",
	} {
		expect(t, line, statusUsage, text)
	}
}

func TestHelpReachesBothKindsOfCommands(t *testing.T) {
	isolate(t)
	expect(t, "help meta rebuild", 0, "--from")
	expect(t, "help multi_get", 0, "multi_get")
	expect(t, "cert", 0, "arion cert init")
	expect(t, "__complete help offline v", 0, "verify")
}

func TestCertificates(t *testing.T) {
	isolate(t)
	expect(t, "cert node n1", statusFailed, "cert init")
	expect(t, "cert init", 0, "ca.key")
	expect(t, "cert node n1 10.0.0.1", 0, "certs/nodes/n1")
	expect(t, "cert init", statusFailed, "error:") // a new authority would lock all nodes out
	expect(t, "cert client ../nodes/n1", statusFailed, "invalid name")
	expect(t, "cert client ada --days 0", statusFailed, "would be in the past")
	expect(t, "cert show certs/nodes/n1", 0, "node n1, until")
	expect(t, "cert client ada --days 3", 0, "client ada")
	store, err := cert.Open("certs/clients/ada")
	require.NoError(t, err)
	require.False(t, store.Self().Node)
	require.WithinDuration(t, time.Now().AddDate(0, 0, 3), store.End(), time.Hour)
}

func TestVerifyingBenchFailsOnForeignValues(t *testing.T) {
	isolate(t)
	t.Setenv("GOGC", "100")
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 2)
	bench := "--meta " + cluster.Metas()[0] + " --table none -o json bench --table temp --records 5 --operations 5 --workload "
	expect(t, bench+"load", 0, `"operations":5`)
	expect(t, bench+"get --verify -o table", statusFailed, "VIOLATION  5")
}

// Examples are what people copy. Those of the binary's own commands must at least parse.
func TestExamplesInTheHelpParse(t *testing.T) {
	var examples []string
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		if _, isVerb := c.Annotations[shellVerb]; isVerb {
			return
		}
		examples = append(examples, regexp.MustCompile(`(?m)^  arion [a-z].*`).FindAllString(c.Example, -1)...)
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	root, _ := newRoot()
	visit(root)
	require.Greater(t, len(examples), 15)
	for _, line := range examples {
		c, rest, err := root.Find(regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1)[1:])
		require.NoError(t, err, line)
		require.NotSame(t, root, c, line)
		require.NoError(t, c.ParseFlags(rest), line)
		require.NoError(t, c.ValidateArgs(c.Flags().Args()), line)
	}
}

func TestOneboxRefusesBeforeItStartsAnything(t *testing.T) {
	isolate(t)
	expect(t, "onebox --dir d --config none.toml", statusUsage, "none.toml")
	requireUntouched(t, "d")
	for layout, want := range map[string]string{
		`{"format":1,"metas":3,"replicas":3,"meta_port":34601,"replica_port":34801}`: "was created with --metas 3, not 1",
		`{"format":2}`: "the release that wrote it",
		`{"form`:       "onebox.json is damaged",
	} {
		require.NoError(t, os.WriteFile("d/onebox.json", []byte(layout), 0o600))
		expect(t, "onebox --dir d --metas 1", statusUsage, want)
	}
	running, err := dirlock.Acquire("d")
	require.NoError(t, err)
	defer running.Release()
	expect(t, "onebox --dir d", statusFailed, "in use by process")
}

func TestOfflineVerifyTellsByItsStatus(t *testing.T) {
	isolate(t)
	for dir, secondTerm := range map[string]uint64{"sound": 2, "damaged": 1} {
		require.NoError(t, logtest.Write(dir+"/raft/log", []logread.Entry{{Shard: 9, Replica: 1, Index: 1, Term: 2}, {Shard: 9, Replica: 1, Index: 2, Term: secondTerm}}))
		require.NoError(t, os.WriteFile(filepath.Join(dir, identity.FileName), []byte("{}"), 0o600))
	}
	expect(t, "offline verify sound", 0, "0 replicas, 0 records, 2 log entries, 0 problems")
	expect(t, "offline verify damaged", statusFailed, "problem: log group 9: entry 2 has term 1")
	expect(t, "offline verify sound --shard 1.0", statusFailed, "no replica of shard 1.0")
	expect(t, "offline log sound --from 2 --limit 1 --json", 0, `"index":2`)
}
