package image

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
)

// workVariable names the directory with the image and the clients, for the run inside the namespaces.
const workVariable = "IMAGE_TEST_DIR"

const remoteAdmin = "ARION_ONEBOX_REMOTE_ADMIN=true"

func TestOneboxOfTheImage(t *testing.T) {
	work := os.Getenv(workVariable)
	if work == "" {
		rerunIsolated(t)
		return
	}
	run(t, "ip", "link", "set", "lo", "up")
	mount(t, "/run", "-t", "tmpfs", "tmpfs") // where ip keeps the names of namespaces
	i := loadImage(t, work)
	command, err := json.Marshal(i.Config.Cmd)
	require.NoError(t, err)
	require.Contains(t, strings.ReplaceAll(read(t, checkout+"deploy/docker/Dockerfile"), " ", ""), "CMD"+string(command))

	t.Run("without options", i.testWithoutOptions)
	t.Run("through forwarded ports", i.testForwardedPorts)
	t.Run("by name", i.testByName)
	t.Run("beside another onebox", i.testBesideAnotherOnebox)
	t.Run("volume", i.testMovingVolume)
}

// rerunIsolated builds what the test needs, and runs it in namespaces from which nothing else can be reached, and
// with which all its processes end.
func rerunIsolated(t *testing.T) {
	isolated := []string{"--net", "--pid", "--mount-proc", "--kill-child"}
	if exec.Command("unshare", append(isolated, "true")...).Run() != nil {
		t.Skip("containers take the right to make namespaces")
	}
	work, program := t.TempDir(), cluster.Binary(t)
	archive := os.Getenv("ARION_IMAGE")
	if archive == "" {
		archive = buildImage(t, program)
	}
	run(t, "tar", "-xf", archive, "-C", work)
	require.NoError(t, os.Symlink(program, work+"/arion"))
	prepareGuides(t, work)
	python, err := filepath.Abs(checkout + "clients/python")
	require.NoError(t, err)

	inner := exec.Command("unshare", append(isolated, os.Args[0], "-test.v", "-test.timeout=15m")...)
	inner.Env = []string{
		workVariable + "=" + work, "HOME=" + work, "TMPDIR=" + os.TempDir(), "PATH=" + work + ":" + os.Getenv("PATH"),
		"PYTHONPATH=" + work + ":" + python, "PYTHONDONTWRITEBYTECODE=1",
	}
	t.Log(output(t, inner))
}

func (i *image) testWithoutOptions(t *testing.T) {
	i.mountNewVolume(t)
	c := i.start(t, container{name: "arion", ip: firstIP})
	c.publish(t)
	require.Equal(t, "OK\n", run(t, "redis-cli", "-p", "34801", "SET", "k", "v"), "healthy means that tables serve")
	c.Await("^This cluster is open.*needs --remote-admin")
	require.ElementsMatch(t, clientPorts, openPorts(t))

	runGuides(t, "127.0.0.1", recordGuides)
	requireCallsRefused(t)
	requireAdministration(t, "127.0.0.1", false)
	requireWebPagesRefused(t, "127.0.0.1")
	output(t, c.command(t, "table", "create", "from_inside"))
}

func (i *image) testForwardedPorts(t *testing.T) {
	i.mountNewVolume(t)
	c := i.start(t, container{name: "arion", ip: firstIP, env: []string{remoteAdmin}})
	c.publish(t)
	c.Await("^This cluster is open.*and administer")
	requireEverythingWorks(t, "127.0.0.1")
}

func (i *image) testByName(t *testing.T) {
	i.mountNewVolume(t)
	c := i.start(t, container{name: "arion", ip: firstIP, env: []string{remoteAdmin, "ARION_ONEBOX_ADVERTISE=arion"}})
	c.Await("^READY arion:34601")
	requireEverythingWorks(t, "arion")
}

// The container advertises 127.0.0.1, where the client finds another cluster with a table of the same name.
func (i *image) testBesideAnotherOnebox(t *testing.T) {
	i.mountNewVolume(t)
	i.start(t, container{name: "arion", ip: firstIP, args: []string{"onebox", "--container", "--replicas", "1"}})
	launch.Start(t, exec.Command("arion", "onebox", "--dir", t.TempDir(), "--replicas", "1")).Await("^READY")
	run(t, "arion", "--table", "temp", "set", "whose", "record", "the host's")
	for _, change := range []string{"set whose record stray", "clear_data --yes"} {
		shell := exec.Command("arion", "--meta", firstIP+":34601", "--timeout", "1s", "shell", "-e", "use temp; "+change)
		out, err := shell.CombinedOutput()
		require.Error(t, err, "%s", out)
		require.Contains(t, string(out), "on 127.0.0.1:34801")
	}
	require.Contains(t, run(t, "arion", "--table", "temp", "get", "whose", "record"), "the host's")
}

func requireEverythingWorks(t *testing.T, host string) {
	meta := host + ":34601"
	run(t, "arion", "onebox", "health", meta)
	runGuides(t, host, recordGuides)
	requireConsoleShowsRecords(t, host)
	runGuides(t, host, administeringGuides)
	requireAdministration(t, host, true)
	requireWebPagesRefused(t, host)
	require.Contains(t, run(t, "arion", "--meta", meta, "cluster", "metas"), meta, "doctor dials this")
	require.Contains(t, run(t, "arion", "--meta", meta, "server_info"), meta)
}

// testMovingVolume adds a record in each container, and expects all earlier ones.
func (i *image) testMovingVolume(t *testing.T) {
	i.mountNewVolume(t)
	plain := []string{"onebox", "--dir", "/data"}
	var written []string
	for step, spec := range []container{
		{name: "plain", ip: firstIP, args: plain},
		{name: "first", ip: firstIP, env: []string{"ARION_ONEBOX_ADVERTISE=first"}},
		{name: "second", ip: secondIP, env: []string{"ARION_ONEBOX_ADVERTISE=second"}},
		{name: "bound", ip: firstIP, env: []string{"ARION_ONEBOX_LISTEN=" + firstIP}},
		{name: "last", ip: secondIP, args: plain},
	} {
		t.Run(spec.name, func(t *testing.T) {
			c := i.start(t, spec)
			script := "use temp; set visits " + c.name + " yes; scan visits"
			shell := exec.Command("arion", "--meta", c.name+":34601", "shell", "-e", script)
			if spec.args != nil {
				require.Empty(t, openPorts(t), "a onebox with a command of its own stays on loopback")
				shell = c.command(t, "shell", "-e", script)
			}
			written = append(written, c.name)
			found := output(t, shell)
			for _, name := range written {
				require.Contains(t, found, name)
			}
			if step%2 == 0 { // the others are killed
				c.stop()
			}
		})
	}
}
