package redis

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// waitTimeout bounds every wait for a condition.
const waitTimeout = time.Minute

var tokenPattern = regexp.MustCompile(`arion_[\w-]+`)

func TestMain(m *testing.M) {
	if os.Getenv("REDIS_PORT") == "" {
		fmt.Fprintln(os.Stderr, "these tests need a cluster: run test/clients/run.sh")
		os.Exit(2)
	}
	os.Exit(m.Run())
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// cluster runs a command of scripts/cluster.sh.
func cluster(t *testing.T, args ...string) string {
	return run(t, os.Getenv("CLUSTER_SCRIPT"), append([]string{"--dir", os.Getenv("CLUSTER_DIR")}, args...)...)
}

// arion runs a command of the shell as root.
func arion(t *testing.T, args ...string) string {
	return run(t, os.Getenv("ARION"), append([]string{"--meta", os.Getenv("CLUSTER_META"), "--cert", rootFile("")}, args...)...)
}

func rootFile(name string) string {
	return filepath.Join(os.Getenv("CLUSTER_DIR"), "certs", "clients", "root", name)
}

// servers returns the names of the replica servers by their addresses.
func servers(t *testing.T) map[string]string {
	names := map[string]string{}
	for line := range strings.Lines(cluster(t, "status")) {
		if words := strings.Fields(line); strings.HasPrefix(words[0], "replica") {
			names[words[2]] = words[0]
		}
	}
	return names
}

// options are those of a client that logs in with a password, and never sends a command twice.
func options(t *testing.T, db int) *goredis.Options {
	authority, err := os.ReadFile(rootFile("ca.crt"))
	require.NoError(t, err)
	secure := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	require.True(t, secure.RootCAs.AppendCertsFromPEM(authority))
	return &goredis.Options{
		Addr: "127.0.0.1:" + os.Getenv("REDIS_PORT"), Username: os.Getenv("REDIS_USER"), Password: os.Getenv("REDIS_PASSWORD"),
		DB: db, TLSConfig: secure, MaxRetries: -1, ReadTimeout: waitTimeout,
	}
}

func connect(t *testing.T, o *goredis.Options) *goredis.Client {
	c := goredis.NewClient(o)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}
