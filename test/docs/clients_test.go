package docs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// outputOf runs a program that has to succeed.
func outputOf(t *testing.T, dir string, env []string, program string, args ...string) string {
	t.Helper()
	cluster.DependOnCheckout()
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir, command.Env = dir, append(os.Environ(), env...)
	out, err := command.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

const noBytecode = "PYTHONDONTWRITEBYTECODE=1"

// pytest runs the package's tests. bytecode is the variable that keeps Python's caches out of the source tree.
func pytest(t *testing.T, python, bytecode string, args ...string) {
	const servers, balancers = 4, 2
	onebox := ports.Reserve(t, servers)
	env := []string{
		"ARION_BIN=" + cluster.Binary(t), "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1",
		"GIT_CONFIG_GLOBAL=" + os.DevNull, // a test commits, and the user may have hooks or sign every commit
		fmt.Sprintf("ARION_TEST_PORTS=%d-%d", onebox, onebox+servers-1),
		fmt.Sprint("ARION_CLUSTER_PORT=", ports.Reserve(t, servers+balancers)),
		launch.SmallDisk, bytecode,
	}
	command := []string{"-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", t.TempDir(), "tests"}
	t.Log(outputOf(t, root+"clients/python", env, python, append(command, args...)...))
}

// pythonSample selects the package's tests that make test runs. They include the examples of its pages.
const pythonSample = "(test_records.py or test_values.py or test_examples.py)"

func TestPythonPackageSample(t *testing.T) {
	t.Parallel()
	pytest(t, systemPython(), noBytecode, "-k", pythonSample)
}

func TestPythonPackage(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	pytest(t, systemPython(), noBytecode, "-k", "not test_cluster and not "+pythonSample)
}

// This runs the same tests on the newest Python under uvloop, and adds those that need pydantic, FastAPI,
// data frames, the type checkers and schemathesis.
func TestPythonWithCurrentTools(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	printed := strings.Split(strings.TrimSpace(outputOf(t, root, nil, "scripts/setup/python-tools.sh")), "\n")
	python := printed[len(printed)-1]
	cache := "PYTHONPYCACHEPREFIX=" + filepath.Join(filepath.Dir(python), "..", "pycache")
	pytest(t, python, cache, "--current", "--durations=8", "-k", "not test_cluster")
}

func TestPythonThroughKills(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	pytest(t, systemPython(), noBytecode, "-k", "test_cluster")
}

func TestGoReadsWhatPythonWrote(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	conn := c.Connect()
	_, err := admin.New(conn).CreateTable(t.Context(), "t", admin.CreateOptions{Replicas: 1})
	require.NoError(t, err)
	outputOf(t, root+"clients/python", nil, systemPython(), "-Bc", `
import arion, datetime, sys
user = {"Name": "Zoë <&>", "ID": 2**63 - 1, "Since": datetime.datetime.fromtimestamp(1.5, datetime.UTC)}
arion.connect(sys.argv[1]).table("t").transact(lambda tx: tx.set("user", "1", user).claim("name:Zoë", "1"))
`, c.Addr("replica1"))

	type user struct {
		Name, Since string
		ID          int64
	}
	got, err := typed.New(conn.Table("t"), typed.JSON[user]()).Get(t.Context(), "user", "1")
	require.NoError(t, err)
	require.Equal(t, user{Name: "Zoë <&>", ID: 1<<63 - 1, Since: typed.TimeKey(time.UnixMilli(1500))}, got)
	owner, err := typed.NewUnique(conn.Table("t"), "name:").Owner(t.Context(), "Zoë")
	require.NoError(t, err)
	require.Equal(t, "1", owner)
}

// losingProxy returns the URL of a proxy that loses the first reply under each Idempotency-Key.
func losingProxy(t *testing.T, server string) string {
	var seen sync.Map
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	losing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, repeated := seen.LoadOrStore(r.Header.Get("Idempotency-Key"), true)
		if !repeated {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(losing.Close)
	return losing.URL
}

func TestTypeScriptExample(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const example = "examples/typescript/"
	copied := t.TempDir()
	files := []string{
		"console/web/openapi.yaml", example + "orders.ts", example + "package.json", example + "package-lock.json",
	}
	for _, name := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(copied, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(copied, name), []byte(read(t, root+name)), 0o600))
	}
	dir := filepath.Join(copied, example)
	outputOf(t, dir, nil, "npm", "ci", "--no-audit", "--ignore-scripts")
	outputOf(t, dir, nil, "npm", "run", "build")
	printed := outputOf(t, dir, nil, "node", "orders.js", "http://"+ports.Address(t), losingProxy(t, startTemp(t)))
	require.Contains(t, printed, `order/1042 {"status":"open","total":300}`)
	require.Contains(t, printed, "name Ada\n")
}
