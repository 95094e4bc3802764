package released

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/test/cluster"
)

// canIsolate reports whether this user may make network namespaces, and set them up.
var canIsolate = sync.OnceValue(func() bool {
	return exec.Command("unshare", "--map-root-user", "--net", "true").Run() == nil
})

// inOwnNetwork runs a test beside others that need the same ports. It starts the test program again in a network
// namespace, for this test alone. Where that is not allowed, the tests take turns.
func inOwnNetwork(t *testing.T, test func()) {
	if os.Getenv(ownNetworkVariable) != "" {
		raiseLoopback(t)
		test()
		return
	}
	if !canIsolate() {
		test()
		return
	}
	t.Parallel()
	self, err := os.Executable()
	require.NoError(t, err)
	pattern := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", self, "-test.v", "-test.run", pattern)
	cmd.Env = append(os.Environ(), ownNetworkVariable+"=1", "ARION_BIN="+cluster.Binary(t))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	if strings.Contains(string(out), "--- SKIP: "+t.Name()+" ") {
		t.Skip(regexp.MustCompile(`\.go:\d+: (.*)`).FindStringSubmatch(string(out))[1])
	}
	require.Contains(t, string(out), "--- PASS: "+t.Name())
}

func raiseLoopback(t *testing.T) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	require.NoError(t, err)
	request, err := unix.NewIfreq("lo")
	require.NoError(t, err)
	request.SetUint16(unix.IFF_UP)
	require.NoError(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request))
	require.NoError(t, unix.Close(socket))
}
