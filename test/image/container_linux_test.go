package image

import (
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/version"
)

const (
	checkout = "../../"
	// network is the Docker network with the two addresses below.
	network           = "test"
	firstIP, secondIP = "192.0.2.2", "192.0.2.3"
)

var (
	clientPorts = []string{"34601", "34801", "34802", "34803"}
	published   = []string{"--publish=127.0.0.1:34601:34601", "--publish=127.0.0.1:34801-34803:34801-34803"}
)

func run(t *testing.T, words ...string) string {
	t.Helper()
	return output(t, exec.Command(words[0], words[1:]...))
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	require.NoError(t, err, "%v\n%s\n%s", cmd, out, &complaints)
	return string(out)
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// loadImage loads the packaged image, and names it arion.
func loadImage(t *testing.T) {
	run(t, "docker", "load", "-i", checkout+"bin/packages/arion_"+version.Release+"_"+runtime.GOARCH+".image.tar")
	run(t, "docker", "tag", "arion:"+version.Release, "arion")
}

// cleanEngine removes all containers and volumes at the end of the test. If the test fails, it shows their logs first.
func cleanEngine(t *testing.T) {
	t.Cleanup(func() {
		for name := range strings.FieldsSeq(run(t, "docker", "ps", "--all", "--format={{.Names}}")) {
			if t.Failed() {
				t.Logf("%s:\n%s", name, run(t, "sh", "-c", "docker logs --tail=20 $0 2>&1", name))
			}
			run(t, "docker", "rm", "--force", name)
		}
		run(t, "docker", "volume", "prune", "--force")
	})
}

// container is a onebox on the volume data. The test itself stands for the host, or for another container.
type container struct {
	name, ip string
	options  []string // for docker run
	args     []string // if nil, the image's default command runs
}

// start returns once the container is healthy, and the host resolves its name.
func start(t *testing.T, c container) container {
	require.NoError(t, os.WriteFile("/etc/hosts", []byte("127.0.0.1 localhost\n"+c.ip+" "+c.name+"\n"), 0o644))
	docker := []string{"docker", "run", "--detach", "--name=" + c.name, "--network=" + network, "--ip=" + c.ip}
	run(t, slices.Concat(docker, c.options, []string{"--volume=data:/data", "arion"}, c.args)...)
	awaitHealth(t, c.name)
	return c
}

func awaitHealth(t *testing.T, name string) {
	t.Helper()
	run(t, "docker", "exec", name, "arion", "onebox", "health", "--wait", "2m")
}

// await repeats a command until it succeeds and its output matches.
func await(t *testing.T, pattern string, words ...string) {
	t.Helper()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Regexp(t, "(?m)"+pattern, string(out))
	}, 2*time.Minute, 300*time.Millisecond, words)
}

func awaitLog(t *testing.T, name, pattern string) {
	t.Helper()
	await(t, pattern, "docker", "logs", name)
}

// command runs the image's program in the container.
func (c container) command(args ...string) *exec.Cmd {
	return exec.Command("docker", append([]string{"exec", c.name, "arion"}, args...)...)
}

// openPorts lists the TCP and UDP ports that the container has bound beyond loopback.
func (c container) openPorts(t *testing.T) (ports []string) {
	pid := strings.TrimSpace(run(t, "docker", "inspect", "--format={{.State.Pid}}", c.name))
	for line := range strings.Lines(run(t, "nsenter", "--net", "--target="+pid, "ss", "-Hltun")) {
		host, port, err := net.SplitHostPort(strings.Fields(line)[4])
		require.NoError(t, err)
		if !net.ParseIP(host).IsLoopback() {
			ports = append(ports, port)
		}
	}
	return ports
}
