package released

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// testdata/scripts/COMMIT.txt has the commands of the last release's manual and of cases.sh, each with the exit status
// and the JSON members that it had in that release:
//
//	$ arion --table temp get a b
//	= 0 ok rows rows[].value
//
// scriptsrecord_test.go writes this file.
const scriptsDir = "testdata/scripts"

type scriptStep struct {
	command string
	status  int
	members []string
}

func (s scriptStep) String() string {
	return strings.TrimSpace(fmt.Sprintf("$ %s\n= %d %s", s.command, s.status, strings.Join(s.members, " "))) + "\n"
}

func readScript(t *testing.T, path string) (steps []scriptStep) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, entry := range strings.Split("\n"+string(text), "\n$ ")[1:] {
		command, result, found := strings.Cut(entry, "\n= ")
		require.True(t, found, entry)
		words := strings.Fields(result)
		status, err := strconv.Atoi(words[0])
		require.NoError(t, err)
		steps = append(steps, scriptStep{command, status, words[1:]})
	}
	require.NotEmpty(t, steps)
	return steps
}

// scriptBox runs commands against a new onebox, in a directory of their own.
type scriptBox struct {
	t   *testing.T
	dir string
	env []string

	program, replica string
}

func newScriptBox(t *testing.T, program string) *scriptBox {
	const servers = 4
	port := ports.Reserve(t, servers)
	b := &scriptBox{t: t, dir: t.TempDir(), program: program, replica: fmt.Sprint("127.0.0.1:", port+1)}
	onebox := exec.Command(program, "onebox", "--dir", t.TempDir(),
		"--meta-port", strconv.Itoa(port), "--replica-port", strconv.Itoa(port+1))
	onebox.Env = append(os.Environ(), launch.SmallDisk)
	launch.Ready(t, onebox)
	b.env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + b.dir, "TMPDIR=" + b.dir, "PROGRAM=" + program, "ARION_TIMEOUT=1m",
		fmt.Sprint("ARION_META=127.0.0.1:", port), "REPLICA=" + b.replica, "PROGRAM_FLAGS=-o json",
	}
	return b
}

// run gives the status -1 to a command that does not end in time.
func (b *scriptBox) run(command string, limit time.Duration) (_ scriptStep, output string) {
	ctx, cancel := context.WithTimeout(b.t.Context(), limit)
	defer cancel()
	bash := exec.CommandContext(ctx, "bash", "-c", launch.BashArion+command)
	bash.Dir, bash.Env = b.dir, b.env
	bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	bash.Cancel = func() error { return syscall.Kill(-bash.Process.Pid, syscall.SIGKILL) }
	out, err := bash.CombinedOutput()
	require.NotNil(b.t, bash.ProcessState, err)
	return scriptStep{command, bash.ProcessState.ExitCode(), membersOfResults(string(out))}, string(out)
}

// membersOfResults names the members of the results and of their rows. Warnings may come and go.
func membersOfResults(output string) []string {
	names := map[string]bool{}
	for line := range strings.Lines(output) {
		var result map[string]any
		if json.Unmarshal([]byte(line), &result) != nil {
			continue
		}
		for name := range result {
			names[name] = true
		}
		rows, _ := result["rows"].([]any)
		for _, row := range rows {
			columns, _ := row.(map[string]any)
			for name := range columns {
				names["rows[]."+strings.ReplaceAll(name, " ", "+")] = true
			}
		}
	}
	delete(names, "warnings")
	delete(names, "warning_codes")
	return slices.Sorted(maps.Keys(names))
}

func TestCommandsOfTheLastRelease(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	b := newScriptBox(t, cluster.Binary(t))
	for _, want := range readScript(t, scriptOfLastRelease(t)) {
		got, output := b.run(upgraded(want.command), waitTimeout)
		if !assert.Equal(t, want.status, got.status, "%s\n%s", got.command, output) {
			continue
		}
		lost := slices.DeleteFunc(want.members, func(name string) bool {
			return slices.Contains(got.members, name) || isRemoved(want.command, name)
		})
		assert.Empty(t, lost, "%s\n%s", got.command, output)
	}
}

func scriptOfLastRelease(t *testing.T) string { return filepath.Join(scriptsDir, Last(t)+".txt") }
