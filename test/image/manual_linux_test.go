package image

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// example returns the first code block of the manual's pages on containers that contains a text.
func example(t *testing.T, containing string) string {
	pages := read(t, checkout+"docs/start/container.md") + read(t, checkout+"docs/operating/upgrading.md")
	for _, block := range codeBlock.FindAllStringSubmatch(pages, -1) {
		if strings.Contains(block[2], containing) {
			return block[2]
		}
	}
	t.Fatalf("no example contains %q", containing)
	return ""
}

var (
	buildLine       = regexp.MustCompile(`(?m)^docker build .*\n`)
	interactiveLine = regexp.MustCompile(`(?m)^docker exec -it .*$`)
)

// follow runs an example. It leaves out docker build, whose base images would need a registry. An interactive shell
// gets a terminal, into which `set typed here yes` is entered.
func follow(t *testing.T, containing string) string {
	script := buildLine.ReplaceAllString(example(t, containing), "")
	script = interactiveLine.ReplaceAllString(script, `expect -c 'set timeout 120; spawn $0
		expect "temp>" { send "set typed here yes\r" }; expect OK { send "exit\r" }; expect eof'`)
	return run(t, "bash", "-e", "-o", "pipefail", "-c", script)
}

func testQuickStart(t *testing.T) {
	cleanEngine(t)
	follow(t, "docker build")
	require.Contains(t, run(t, "arion", "--table", "temp", "get", "typed", "here"), "yes")
	awaitLog(t, "arion", "^This cluster is open.*and administer")
	run(t, "curl", "-fsS", "http://127.0.0.1:34601/onebox/readyz")
	requireEverythingWorks(t, "127.0.0.1")
}

func testOtherPorts(t *testing.T) {
	cleanEngine(t)
	follow(t, "--meta-port")
	require.Contains(t, run(t, "arion", "--meta", "127.0.0.1:5601", "shell", "-e", "use temp; set a b c; get a b"), `"c"`)
}

func testVolumeOfFirstRelease(t *testing.T) {
	cleanEngine(t)
	run(t, "docker", "volume", "create", "arion")
	run(t, "sh", "-ec", `
		dir=$(docker volume inspect --format '{{.Mountpoint}}' arion)
		tar -xzf $0 --strip-components=1 -C $dir old
		chown -R 65532:65532 $dir`, checkout+"test/released/testdata/container-d190aee2.tar.gz")
	// The fixture's onebox keeps the ports with which it was created.
	run(t, "docker", "run", "-d", "--name=arion", "--volume=arion:/data", "--env=ARION_META=127.0.0.1:21080", "arion")
	awaitLog(t, "arion", "^READY")
	follow(t, "backup create")
	require.Regexp(t, `(?s)"c".*"Ada"`, run(t, "arion", "shell", "-e", "use temp; get a b; use users; get u1 name"))
}

func testComposeService(t *testing.T) {
	cleanEngine(t)
	dir := t.TempDir()
	const tests = "FROM arion\n" + `CMD ["shell", "-e", "use temp; table create t; set a b from-compose; get a b"]`
	require.NoError(t, os.WriteFile(dir+"/Dockerfile", []byte(tests), 0o600))
	require.NoError(t, os.WriteFile(dir+"/compose.yml", []byte(example(t, "depends_on")), 0o600))
	up := exec.Command("docker", "compose", "up", "--exit-code-from=tests")
	up.Dir, up.Env = dir, append(os.Environ(), "DOCKER_BUILDKIT=0") // Debian 12 has no buildx
	require.Contains(t, output(t, up), `"from-compose"`)
}

// testComposeCluster runs deploy/docker/compose.yml with the packaged image.
func testComposeCluster(t *testing.T) {
	cleanEngine(t)
	compose := func(args ...string) []string {
		return append([]string{"docker", "compose", "-f", checkout + "deploy/docker/compose.yml"}, args...)
	}
	shell := compose("exec", "-T", "meta1", "arion", "--meta", "172.30.34.11:34601")
	arion := func(line string) []string { return slices.Concat(shell, strings.Fields(line)) }

	run(t, compose("up", "--detach", "--no-build")...)
	await(t, `(?s)(alive.*){3}`, arion("node list")...)
	run(t, arion("table create t")...)
	run(t, "curl", "-fsS", "http://localhost:34601/console/")
	// An import from standard input needs the image's /tmp, and the time zone needs the program's own database.
	load := arion("--table t import - --format csv --hash_key_column id --document --types auto --time_zone Europe/Berlin")
	importer := exec.Command(load[0], load[1:]...)
	importer.Stdin = strings.NewReader("id,n\nu1,7\n")
	output(t, importer)

	run(t, compose("kill", "replica1")...)
	await(t, "OK", arion("--table t set u1 without replica1")...)
	run(t, compose("down")...)
	run(t, compose("up", "--detach", "--no-build")...)
	await(t, `(?s):7.*"replica1"`, arion("--table t scan u1")...)
}
