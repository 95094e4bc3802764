package docs

import (
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// oneboxReplica is the address by which the docs reach a replica server.
const oneboxReplica = "127.0.0.1:34801"

// startTemp returns the address of a replica server, in a cluster whose table temp is Redis's database 0.
func startTemp(t *testing.T) string {
	c := cluster.Start(t, cluster.Options{Replicas: 2})
	a := admin.New(cluster.Connect(t, c.Metas()))
	_, err := a.CreateTable(t.Context(), "temp", admin.CreateOptions{Replicas: 1, Envs: map[string]string{setting.RedisDatabase: "0"}})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), "temp"))
	return c.Addr("replica2")
}

var (
	// shellExchange is a command after a dollar sign, with the lines that it prints.
	shellExchange = regexp.MustCompile("(?m)^\\$ (.*)\n((?:[^$`].*\n)*)")
	anyVersion    = regexp.MustCompile(`"(version|transaction)":"[0-9a-f]+"`)
)

func TestCurlPrintsWhatIsShown(t *testing.T) {
	const separator = "=====\n"
	examples := shellExchange.FindAllStringSubmatch(read(t, root+"docs/guides/http.md")+read(t, root+"docs/reference/http.md"), -1)
	require.NotEmpty(t, examples)
	script := "set -e; curl() { command curl --silent --show-error --noproxy '*' \"$@\"; }\n"
	for _, example := range examples {
		script += example[1] + "\nprintf '" + separator + "'\n"
	}
	bash := exec.CommandContext(t.Context(), "bash", "-c", strings.ReplaceAll(script, oneboxReplica, startTemp(t)))
	bash.Stderr = os.Stderr
	out, err := bash.Output()
	require.NoError(t, err, "%s", out)
	normal := func(s string) string { return anyVersion.ReplaceAllString(strings.TrimSuffix(s, "\n"), "VERSION") }
	printed := strings.Split(string(out), separator)
	for i, example := range examples {
		assert.Equal(t, normal(example[2]), normal(printed[i]), example[1])
	}
}

// Each program prints what the comment on its last line says.
func TestProgramsInOtherLanguages(t *testing.T) {
	host, port, err := net.SplitHostPort(startTemp(t))
	require.NoError(t, err)
	page := read(t, root+"docs/start/clients.md")
	for language, interpreter := range map[string][]string{
		"python": {systemPython(), "-"},
		"js":     {"node", "--input-type=module"},
		"sh":     {"bash", "-e"},
	} {
		found := regexp.MustCompile("(?s)```" + language + "\n(.*? (?:#|//) ([^\n]*)\n)```").FindStringSubmatch(page)
		require.NotNil(t, found, language)
		program := exec.CommandContext(t.Context(), interpreter[0], interpreter[1:]...)
		program.Stdin = strings.NewReader(strings.NewReplacer("127.0.0.1", host, "34801", port).Replace(found[1]))
		program.Env = append(os.Environ(), "no_proxy=*")
		var complaints strings.Builder
		program.Stderr = &complaints
		out, err := program.Output()
		require.NoError(t, err, "%s: %s", language, &complaints)
		require.Equal(t, found[2], strings.TrimSpace(string(out)), language)
	}
}

// systemPython prefers the interpreter for which the package manager has installed Redis's client.
func systemPython() string {
	if path, err := exec.LookPath("/usr/bin/python3"); err == nil {
		return path
	}
	return "python3"
}
