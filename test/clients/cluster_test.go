package clients

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	as "github.com/aerospike/aerospike-client-go/v8"
	"github.com/stretchr/testify/require"
)

const (
	namespace = "test"
	// waitTimeout bounds every wait for a condition.
	waitTimeout = time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv("CLUSTER_DIR") == "" {
		fmt.Fprintln(os.Stderr, "these tests need a cluster: run test/clients/run.sh")
		os.Exit(2)
	}
	os.Exit(m.Run())
}

// cluster runs a command of scripts/cluster.sh and returns its output.
func cluster(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(os.Getenv("CLUSTER_SCRIPT"), append([]string{"--dir", os.Getenv("CLUSTER_DIR")}, args...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// servers returns the ports of the replica servers by their names.
func servers(t *testing.T) map[string]int {
	ports := map[string]int{}
	for line := range strings.Lines(cluster(t, "status")) {
		if words := strings.Fields(line); strings.HasPrefix(words[0], "replica") {
			_, port, err := net.SplitHostPort(words[2])
			require.NoError(t, err)
			ports[words[0]], err = strconv.Atoi(port)
			require.NoError(t, err)
		}
	}
	return ports
}

// connect logs in with a password, or with root's certificate if the user is empty. The client is given
// one server, and checks each against the name that the others tell.
func connect(t *testing.T, user, password string) (*as.Client, as.Error) {
	t.Helper()
	dir := filepath.Join(os.Getenv("CLUSTER_DIR"), "certs", "clients", "root")
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	require.NoError(t, err)
	policy := as.NewClientPolicy()
	policy.Timeout, policy.User, policy.Password = 5*time.Second, user, password
	policy.TlsConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	require.True(t, policy.TlsConfig.RootCAs.AppendCertsFromPEM(authority))
	if user == "" {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
		require.NoError(t, err)
		policy.AuthMode, policy.TlsConfig.Certificates = as.AuthModePKI, []tls.Certificate{pair}
	}
	c, failure := as.NewClientWithPolicyAndHost(policy, &as.Host{Name: "127.0.0.1", Port: servers(t)["replica1"], TLSName: "replica1"})
	if failure != nil {
		return nil, failure
	}
	t.Cleanup(c.Close)
	c.DefaultPolicy.TotalTimeout, c.DefaultPolicy.SocketTimeout = waitTimeout, waitTimeout
	c.DefaultWritePolicy.TotalTimeout, c.DefaultWritePolicy.SocketTimeout = waitTimeout, waitTimeout
	c.DefaultInfoPolicy.Timeout, c.DefaultAdminPolicy.Timeout = waitTimeout, waitTimeout
	return c, nil
}

// root returns a client that may do everything, once all three servers have all data.
func root(t *testing.T) *as.Client {
	t.Helper()
	var c *as.Client
	await(t, "a connection", func() bool {
		var err as.Error
		c, err = connect(t, "", "")
		return err == nil
	})
	await(t, "a stable cluster", func() bool {
		return len(c.GetNodes()) == 3 && !strings.HasPrefix(info(c.GetNodes()[0], "cluster-stable:size=3"), "ERROR")
	})
	return c
}

// info returns the answer to an info command, or the client's error in the same form.
func info(node *as.Node, command string) string {
	answers, err := node.RequestInfo(&as.InfoPolicy{Timeout: waitTimeout}, command)
	if err != nil {
		return "ERROR::" + err.Error()
	}
	return answers[command]
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for until := time.Now().Add(waitTimeout); !holds(); time.Sleep(50 * time.Millisecond) {
		require.True(t, time.Now().Before(until), "waited in vain for %s", what)
	}
}

func keyOf(t *testing.T, set string, n int) *as.Key {
	key, err := as.NewKey(namespace, set, n)
	require.NoError(t, err)
	return key
}

// killLeader kills the server that leads a record, until the end of the test.
func killLeader(t *testing.T, c *as.Client, key *as.Key) {
	t.Helper()
	var leader *as.Node
	await(t, "a leader", func() bool {
		p, err := as.PartitionForWrite(c.Cluster(), &c.DefaultWritePolicy.BasePolicy, key)
		if err == nil {
			leader, err = p.GetNodeWrite(c.Cluster())
		}
		return err == nil
	})
	for name, port := range servers(t) {
		if port == leader.GetHost().Port {
			cluster(t, "kill", name)
			t.Cleanup(func() { cluster(t, "start") })
			return
		}
	}
	t.Fatalf("no server has the address %v", leader.GetHost())
}
