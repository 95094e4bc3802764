package cluster

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

// Setup is a way to deploy the clusters of Start, other than on 127.0.0.1 with table ids from 1.
type Setup string

// The setups.
const (
	// Named replica servers advertise host names, as pods do, and get a new IP address at each start.
	Named Setup = "named"
	// Container gives tables the ids that they get in the image.
	Container Setup = "container"
	// IPv6 puts all servers on ::1.
	IPv6 Setup = "ipv6"
)

const setupVariable = "ARION_TEST_SETUP"

// CurrentSetup is empty, unless RunIn has started this process.
func CurrentSetup() Setup { return Setup(os.Getenv(setupVariable)) }

// RunIn runs tests of the calling package again in a setup. They get a process with a network and an /etc/hosts of
// its own.
func RunIn(t *testing.T, setup Setup, tests ...string) {
	t.Run(string(setup), func(t *testing.T) {
		isolated := []string{"--map-root-user", "--net", "--mount"}
		if exec.Command("unshare", append(isolated, "true")...).Run() != nil {
			t.Skip("no right to make network namespaces")
		}
		hosts := filepath.Join(t.TempDir(), "hosts")
		require.NoError(t, os.WriteFile(hosts, []byte(localhostEntry), 0o644))
		const enter = `ip link set lo up && mount --bind "$0" /etc/hosts && exec "$@"`
		cmd := exec.CommandContext(t.Context(), "unshare", append(isolated, "sh", "-c", enter, hosts, os.Args[0])...)
		cmd.Args = append(cmd.Args, "-test.v", "-test.timeout=15m", "-test.run=^("+strings.Join(tests, "|")+")$")
		// Go's own resolver would keep the names for five seconds.
		cmd.Env = append(os.Environ(), setupVariable+"="+string(setup), hostsVariable+"="+hosts, "GODEBUG=netdns=cgo")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		for _, name := range tests {
			require.Contains(t, string(out), "--- PASS: "+name+" ")
		}
	})
}

const (
	hostsVariable  = "ARION_TEST_HOSTS"
	localhostEntry = "127.0.0.1 localhost\n"
)

// hostNames is the content of /etc/hosts in the setup Named.
var hostNames struct {
	sync.Mutex
	offsets map[string]int64 // of each name's line
	size    int64
	moves   int
}

// moveToNewAddress points the name of a server at an unused IP address, and has the server listen there. Each line of
// the file keeps its place and length, so that no name is missing meanwhile.
func moveToNewAddress(cfg *config.Config) error {
	_, port, _ := net.SplitHostPort(cfg.RPC.Listen)
	name := cfg.Node.Name + "-" + port + domain
	h := &hostNames
	h.Lock()
	defer h.Unlock()
	if h.offsets == nil {
		h.offsets, h.size = map[string]int64{}, int64(len(localhostEntry))
	}
	h.moves++
	ip := fmt.Sprintf("127.2.%d.%d", h.moves/250, h.moves%250+1)
	line := fmt.Sprintf("%-15s %s\n", ip, name)
	if h.offsets[name] == 0 {
		h.offsets[name] = h.size
		h.size += int64(len(line))
	}
	cfg.RPC.Listen, cfg.RPC.Advertise = net.JoinHostPort(ip, port), net.JoinHostPort(name, port)
	f, err := os.OpenFile(os.Getenv(hostsVariable), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt([]byte(line), h.offsets[name])
	return err
}

// Advertised is the address by which the catalog knows a server. It differs from Addr only in the setup Named.
func (c *Cluster) Advertised(name string) string { return c.Config(name).RPCAddress() }
