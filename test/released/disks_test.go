package released

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"
)

// here is the working directory of whichever process uses the path. A server stores the absolute paths
// of its disks, and these must stay valid wherever a fixture is unpacked.
const here = "/proc/self/cwd/"

var dataDisks = []string{"disk1", "disk2"}

// createDisks gives the next onebox two data disks and a disk for its logs, if the build supports them.
// Its servers remember the disks.
func (s *site) createDisks() {
	if help, _ := s.try("node", "--help"); !strings.Contains(help, "add_disk") {
		return
	}
	for _, disk := range append(dataDisks, "logs") {
		for _, node := range []string{"replica1", "replica2", "replica3"} {
			require.NoError(s.t, os.MkdirAll(filepath.Join(s.dir, disk, node), 0o700))
		}
	}
	s.env = append(s.env, "ARION_REPLICA_DATA_DIRS="+here+strings.Join(dataDisks, ","+here), "ARION_REPLICA_LOG_DIR="+here+"logs")
}

// checkDisks requires that each disk of a fixture is in use again.
func (s *site) checkDisks() {
	if _, err := os.Stat(s.path("logs")); err != nil {
		return // its build had one disk
	}
	disks := s.shell("node disk")
	for _, dir := range dataDisks {
		require.Equal(s.t, 3, strings.Count(disks, here+dir), disks)
	}
	require.NotContains(s.t, disks, "failed")
}
