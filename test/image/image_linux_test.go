package image

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/sandbox"
)

func TestImageInDocker(t *testing.T) {
	if !sandbox.Active("docker") {
		t.Skip("needs the engine that the release stage docker starts")
	}
	cluster.DependOnCheckout()
	loadImage(t)
	prepareClients(t)
	run(t, "docker", "network", "create", "--subnet=192.0.2.0/24", network)

	t.Run("default command", testDefaultCommand)
	t.Run("without options", testWithoutOptions)
	t.Run("quick start", testQuickStart)
	t.Run("other ports", testOtherPorts)
	t.Run("by name", testByName)
	t.Run("second network", testSecondNetwork)
	t.Run("beside another onebox", testBesideAnotherOnebox)
	t.Run("volume", testMovingVolume)
	t.Run("volume of 1.0.0", testVolumeOfFirstRelease)
	t.Run("owner of the data", testOwnerOfData)
	t.Run("Compose service", testComposeService)
	t.Run("Compose cluster", testComposeCluster)
}

// prepareClients puts the image's program and the guides' clients on the host's paths.
func prepareClients(t *testing.T) {
	dir := t.TempDir()
	run(t, "docker", "create", "--name=source", "arion")
	run(t, "docker", "cp", "source:/usr/bin/arion", dir)
	run(t, "docker", "rm", "--volumes", "source")
	prepareGuides(t, dir)
	python, err := filepath.Abs(checkout + "clients/python")
	require.NoError(t, err)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("PYTHONPATH", dir+":"+python)
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
}

func testDefaultCommand(t *testing.T) {
	command := strings.TrimSpace(run(t, "docker", "inspect", "--format={{json .Config.Cmd}}", "arion"))
	require.Contains(t, strings.ReplaceAll(read(t, checkout+"deploy/docker/Dockerfile"), " ", ""), "CMD"+command)
}

func testWithoutOptions(t *testing.T) {
	cleanEngine(t)
	c := start(t, container{name: "arion", ip: firstIP, options: published})
	require.Equal(t, "OK\n", run(t, "redis-cli", "-p", "34801", "SET", "k", "v"), "healthy means that tables serve")
	awaitLog(t, c.name, "^This cluster is open.*requires --remote-admin")
	require.ElementsMatch(t, clientPorts, c.openPorts(t))

	runGuides(t, "127.0.0.1", recordGuides)
	requireCallsRefused(t)
	requireAdministration(t, "127.0.0.1", false)
	requireWebPagesRefused(t, "127.0.0.1")
	output(t, c.command("table", "create", "from_inside"))
}

func testByName(t *testing.T) {
	cleanEngine(t)
	options := []string{"--env=ARION_ONEBOX_REMOTE_ADMIN=true", "--env=ARION_ONEBOX_ADVERTISE=arion"}
	c := start(t, container{name: "arion", ip: firstIP, options: options})
	awaitLog(t, c.name, "^READY arion:34601")
	requireEverythingWorks(t, "arion")
}

// The onebox resolves its name to its address on the first network, which the client cannot reach.
func testSecondNetwork(t *testing.T) {
	cleanEngine(t)
	start(t, container{name: "arion", ip: firstIP, options: []string{"--env=ARION_ONEBOX_ADVERTISE=arion"}})
	run(t, "docker", "network", "create", "second")
	run(t, "docker", "network", "connect", "second", "arion")
	require.Contains(t, run(t, "docker", "run", "--rm", "--network=second", "--env=ARION_META=arion:34601",
		"arion", "shell", "-e", "use temp; set a b c; get a b"), `"c"`)
}

// The container advertises 127.0.0.1, where the client finds another cluster with a table of the same name.
func testBesideAnotherOnebox(t *testing.T) {
	cleanEngine(t)
	start(t, container{name: "arion", ip: firstIP, args: []string{"onebox", "--container", "--replicas", "1"}})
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
func testMovingVolume(t *testing.T) {
	cleanEngine(t)
	plain := []string{"onebox", "--dir", "/data"}
	var written []string
	for step, spec := range []container{
		{name: "plain", ip: firstIP, args: plain},
		{name: "first", ip: firstIP, options: []string{"--env=ARION_ONEBOX_ADVERTISE=first"}},
		{name: "second", ip: secondIP, options: []string{"--env=ARION_ONEBOX_ADVERTISE=second"}},
		{name: "bound", ip: firstIP, options: []string{"--env=ARION_ONEBOX_LISTEN=" + firstIP}},
		{name: "last", ip: secondIP, args: plain},
	} {
		c := start(t, spec)
		script := "use temp; set visits " + c.name + " yes; scan visits"
		shell := exec.Command("arion", "--meta", c.name+":34601", "shell", "-e", script)
		if spec.args != nil {
			require.Empty(t, c.openPorts(t), "a onebox with a command of its own stays on loopback")
			shell = c.command("shell", "-e", script)
		}
		written = append(written, c.name)
		require.Subset(t, strings.Split(output(t, shell), `"`), written)
		if step%2 == 0 {
			run(t, "docker", "stop", "--time=120", c.name)
			require.Equal(t, "0\n", run(t, "docker", "wait", c.name), "exit status")
		} else {
			run(t, "docker", "kill", c.name)
		}
	}
}

func testOwnerOfData(t *testing.T) {
	cleanEngine(t)
	out, err := exec.Command("docker", "run", "--rm", "--user=1234", "arion").CombinedOutput()
	require.Error(t, err)
	require.Regexp(t, `1234.*65532|65532.*1234`, string(out), "the error names the user and the owner")

	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, 1234, 1234))
	hardened := []string{"docker", "run", "--detach", "--read-only", "--cap-drop=ALL", "--memory=256m"}
	for name, options := range map[string][]string{
		"tmpfs": {"--tmpfs=/data:uid=65532"}, "directory": {"--user=1234", "--volume=" + dir + ":/data"},
	} {
		run(t, slices.Concat(hardened, options, []string{"--name=" + name, "arion"})...)
		awaitHealth(t, name)
		run(t, "docker", "exec", name, "arion", "--table", "temp", "set", "a", "b", "c")
	}
}
