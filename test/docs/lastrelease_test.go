package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/released"
	"github.com/arionkv/arion/test/skip"
)

func TestGoExamplesOfTheLastRelease(t *testing.T) {
	skip.IfShort(t)
	runGoExamples(t, released.Page)
}

var (
	pythonBlock = regexp.MustCompile("(?s)```python\n(.*?)```")
	// pythonPrint matches a call of print, and the comment that shows its output.
	pythonPrint = regexp.MustCompile(`print\b.*  # (.*)`)
	anyReplica  = regexp.MustCompile(`127\.0\.0\.1:3480\d`)
)

// startOnebox returns the address of a replica server. Unlike the servers of startTemp, it can create tables.
func startOnebox(t *testing.T) string {
	const servers = 4
	port := ports.Reserve(t, servers)
	onebox := exec.Command(cluster.Binary(t), "onebox", "--dir", t.TempDir(),
		"--meta-port", strconv.Itoa(port), "--replica-port", strconv.Itoa(port+1))
	onebox.Env = append(os.Environ(), launch.SmallDisk)
	launch.Ready(t, onebox)
	return "127.0.0.1:" + strconv.Itoa(port+1)
}

func TestPythonExamplesOfTheLastRelease(t *testing.T) {
	skip.IfShort(t)
	for _, page := range []string{"clients/python/README.md", "docs/guides/python.md", "docs/reference/python.md"} {
		t.Run(page, func(t *testing.T) {
			server, programs := startOnebox(t), 0
			for _, block := range pythonBlock.FindAllStringSubmatch(released.Page(t, page), -1) {
				if !strings.Contains(block[1], "import arion") { // a fragment
					continue
				}
				programs++
				var want strings.Builder
				for _, shown := range pythonPrint.FindAllStringSubmatch(block[1], -1) {
					want.WriteString(shown[1] + "\n")
				}
				program := anyReplica.ReplaceAllString(block[1], server)
				assert.Equal(t, want.String(), outputOf(t, root+"clients/python", nil, systemPython(), "-Bc", program))
			}
			require.NotZero(t, programs)
		})
	}
}

// The recorded script in test/released runs each command by itself, and so lacks those that need the tour's variables.
func TestShellTourOfTheLastRelease(t *testing.T) {
	skip.IfShort(t)
	script := launch.BashArion
	for _, block := range shellBlock.FindAllStringSubmatch(released.Page(t, "docs/start/shell-tour.md"), -1) {
		script += block[1]
	}
	c, dir := cluster.Start(t, cluster.Options{Replicas: 4}), t.TempDir()
	require.NoError(t, os.Symlink(cluster.Binary(t), filepath.Join(dir, "arion")))
	env := []string{
		"PATH=" + dir + ":" + os.Getenv("PATH"), "PROGRAM=" + filepath.Join(dir, "arion"), "HOME=" + dir,
		"ARION_PROFILES=" + filepath.Join(dir, "profiles.json"), "ARION_META=" + c.MetaList(), "ARION_TIMEOUT=1m",
	}
	printed := outputOf(t, dir, env, "bash", "-ec", strings.ReplaceAll(script, "127.0.0.1:34804", c.Addr("replica4")))
	require.Contains(t, printed, `"user1" : "name" => "Ada Lovelace"`)
}
