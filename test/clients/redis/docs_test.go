package redis

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The page has the commands of an administrator, and a program for each language. The comment on a
// program's last print is its output.
func TestTheProgramsOfThePageOnClients(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/web-application.md")
	require.NoError(t, err)
	block := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(string(page))[1]
	}
	var printed string
	for line := range strings.Lines(block("sh")) {
		printed = arion(t, strings.Fields(line)[1:]...)
	}
	o := options(t, 1)
	o.Username, o.Password = "", tokenPattern.FindString(printed)
	c := connect(t, o)
	require.Eventually(t, func() bool { return c.Exists(t.Context(), "k").Err() == nil }, waitTimeout, 50*time.Millisecond)
	for name, value := range map[string]string{
		"ARION_HOST": "127.0.0.1", "ARION_PORT": os.Getenv("REDIS_PORT"), "ARION_TOKEN": o.Password,
		"ARION_CA": rootFile("ca.crt"), "NODE_EXTRA_CA_CERTS": rootFile("ca.crt"),
	} {
		t.Setenv(name, value)
	}
	for _, p := range []struct{ language, file, interpreter string }{{"python", "app.py", os.Getenv("PYTHON")}, {"js", "app.mjs", "node"}} {
		file, program := filepath.Join(os.Getenv("REDIS_NODE_DIR"), p.file), block(p.language)
		require.NoError(t, os.WriteFile(file, []byte(program), 0o600))
		want := regexp.MustCompile(`(?:print|console\.log)\(.* (?:#|//) (.*\n)`).FindStringSubmatch(program)[1]
		require.Equal(t, want, run(t, p.interpreter, file), p.language)
	}
}
