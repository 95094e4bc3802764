package image

import (
	"encoding/json"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/launch"
)

const (
	checkout = "../../"
	// These addresses exist only in the namespaces of the test.
	hostIP, firstIP, secondIP = "192.0.2.1", "192.0.2.2", "192.0.2.3"
)

var clientPorts = []string{"34601", "34801", "34802", "34803"}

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

// buildImage adds the libraries that the program needs, since only packages are linked statically.
func buildImage(t *testing.T, program string) (archive string) {
	archive = filepath.Join(t.TempDir(), "image.tar")
	build := exec.Command("go", "run", "-C", checkout+"deploy/image", "-trimpath", ".",
		"--out", archive, "/usr/bin/arion="+program)
	build.Env = append(os.Environ(), "GOWORK=off")
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(run(t, "ldd", program), -1) {
		build.Args = append(build.Args, library+"="+library)
	}
	output(t, build)
	return archive
}

// image is unpacked in root.
type image struct {
	root   string
	Config struct {
		Entrypoint, Cmd, Env []string
		User                 string
	}
}

// mount lasts until the end of the test.
func mount(t *testing.T, target string, arguments ...string) {
	run(t, slices.Concat([]string{"mount"}, arguments, []string{target})...)
	t.Cleanup(func() { run(t, "umount", "--lazy", target) })
}

// loadImage takes a directory with the content of an image's archive.
func loadImage(t *testing.T, dir string) *image {
	var manifests []struct {
		Config string
		Layers []string
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, dir+"/manifest.json")), &manifests))
	i := &image{root: dir + "/root"}
	require.NoError(t, json.Unmarshal([]byte(read(t, dir+"/"+manifests[0].Config)), i))
	run(t, "install", "-d", i.root, i.root+"/proc", i.root+"/etc")
	run(t, "tar", "-xzf", dir+"/"+manifests[0].Layers[0], "-C", i.root)
	mount(t, i.root+"/proc", "-t", "proc", "proc")
	run(t, "install", "-m", "644", "/dev/null", i.root+"/etc/hosts")
	mount(t, "/etc/hosts", "--bind", i.root+"/etc/hosts")
	return i
}

// mountNewVolume copies the owner and the mode of /data, as an engine does.
func (i *image) mountNewVolume(t *testing.T) {
	volume := t.TempDir() + "/volume"
	run(t, "cp", "-a", i.root+"/data", volume)
	mount(t, i.root+"/data", "--bind", volume)
}

// container is the one that runs. The test itself stands for the host, or for another container.
type container struct {
	name, ip  string
	env, args []string // without args, the image's default command runs

	image *image
	*launch.Process
}

// start returns once the health command has succeeded. The container is killed at the end of the test.
func (i *image) start(t *testing.T, c container) *container {
	hosts := "127.0.0.1 localhost\n" + c.ip + " " + c.name + "\n"
	require.NoError(t, os.WriteFile(i.root+"/etc/hosts", []byte(hosts), 0o644))
	run(t, "sh", "-ec", `
		ip netns add box
		ip link add bridge0 type veth peer name eth0 netns box
		ip address add $0/24 dev bridge0
		ip link set bridge0 up
		ip -n box address add $1/24 dev eth0
		ip -n box link set eth0 up
		ip -n box link set lo up`, hostIP, c.ip)
	t.Cleanup(func() { run(t, "sh", "-ec", "ip link delete bridge0; ip netns delete box") })
	c.image = i
	if c.args == nil {
		c.args = i.Config.Cmd
	}
	require.Error(t, c.command(t, "onebox", "health").Run(), "nothing runs yet")
	c.Process = launch.Start(t, c.command(t, c.args...))
	output(t, c.command(t, "onebox", "health", "--wait", "2m"))
	return &c
}

// command runs the image's program in the container.
func (c *container) command(t *testing.T, args ...string) *exec.Cmd {
	chroot, err := exec.LookPath("chroot")
	require.NoError(t, err)
	config := c.image.Config
	enter := []string{"netns", "exec", "box", chroot, "--userspec", config.User + ":" + config.User, c.image.root}
	cmd := exec.Command("ip", slices.Concat(enter, config.Entrypoint, args)...)
	cmd.Env = slices.Concat(config.Env, c.env)
	return cmd
}

func (c *container) stop() { c.End(syscall.SIGTERM) }

// openPorts lists the TCP and UDP ports that the container has bound beyond loopback.
func openPorts(t *testing.T) (ports []string) {
	for line := range strings.Lines(run(t, "ip", "netns", "exec", "box", "ss", "-Hltun")) {
		host, port, err := net.SplitHostPort(strings.Fields(line)[4])
		require.NoError(t, err)
		if host != "127.0.0.1" {
			ports = append(ports, port)
		}
	}
	return ports
}

// publish forwards the client ports of 127.0.0.1 to the container, as Docker's proxy does.
func (c *container) publish(t *testing.T) {
	for _, port := range clientPorts {
		listener, err := net.Listen("tcp", "127.0.0.1:"+port)
		require.NoError(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		go func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				go forward(conn, net.JoinHostPort(c.ip, port))
			}
		}()
	}
}

func forward(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}
