package released

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
)

const (
	metaPort    = ports.Fixtures
	replicaPort = ports.Fixtures + 1
	waitTimeout = 2 * time.Minute
)

var metaAddr, replicaAddr = fmt.Sprint("127.0.0.1:", metaPort), fmt.Sprint("127.0.0.1:", replicaPort)

// site is everything that a user of one onebox has stored, below one directory, with the program that works on it.
type site struct {
	t       *testing.T
	dir     string
	program string
	env     []string
	// hasCache says that the fixture has the table for Redis's clients.
	hasCache bool
}

// ownNetworkVariable is set in a test process that has a network namespace to itself.
const ownNetworkVariable = "ARION_TEST_OWN_NETWORK"

func newSite(t *testing.T, dir, program string) *site {
	if os.Getenv(ownNetworkVariable) == "" {
		ports.ReserveFixtures(t, 4)
	}
	s := &site{t: t, dir: dir, program: program}
	s.env = []string{"ARION_PROFILES=" + s.path("profiles.json"), "ARION_BACKUP_DIR=" + s.path("backups"), launch.SmallDisk}
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), s.program, args...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), s.env...)
	return cmd
}

// try runs the program and returns its standard output.
func (s *site) try(args ...string) (string, error) {
	var errs strings.Builder
	cmd := s.command(args...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("arion %s: %w: %s%s", strings.Join(args, " "), err, out, errs.String())
	}
	return string(out), err
}

func (s *site) run(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	require.NoError(s.t, err)
	return out
}

// shell runs commands on the onebox.
func (s *site) shell(script string) string {
	s.t.Helper()
	return s.run("shell", "--meta", metaAddr, "--yes", "--timeout", "1m", "-e", script)
}

// start runs the program until it prints READY. The returned function ends it by a signal and waits for that.
func (s *site) start(args ...string) (end func(syscall.Signal)) {
	s.t.Helper()
	return launch.Ready(s.t, s.command(args...)).End
}

func (s *site) connect(o ...client.Option) *client.Client {
	return cluster.Connect(s.t, []string{metaAddr}, append(o, client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Scan: time.Minute, Meta: time.Minute}))...)
}

func (s *site) eventually(what string, check func() error) {
	s.t.Helper()
	cluster.Eventually(s.t, waitTimeout, what, check)
}

// level returns the release level of the onebox, or 0 for the first release, which lacks the command.
func (s *site) level() (level int) {
	if _, err := s.try("--meta", metaAddr, "--timeout", "1m", "cluster", "versions"); err != nil {
		return 0
	}
	_, err := fmt.Sscanf(strings.TrimSpace(s.rows("cluster versions", "cluster_level")[0]), "cluster_level=%d", &level)
	require.NoError(s.t, err)
	return level
}
