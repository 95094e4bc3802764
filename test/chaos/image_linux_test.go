package chaos

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/test/cluster"
)

// An image is a real file system in a file, mounted through a loop device.
type image struct {
	t         *testing.T
	file, dir string
}

const (
	imageBytes = 4 << 30 // the file is sparse
	// ownMountsVariable is set for a test program that has a mount namespace of its own.
	ownMountsVariable = "ARION_TEST_OWN_MOUNTS"
)

// onImage runs a test with a new file system of a kind. It starts the test program again in a private mount
// namespace, so that no other process sees the mount, and none outlives the test.
func onImage(t *testing.T, kind string, test func(*image)) {
	if os.Getenv(ownMountsVariable) != "" {
		m := &image{t: t, file: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
		m.run("truncate", "--size", fmt.Sprint(imageBytes), m.file)
		m.run("mkfs."+kind, "-q", m.file)
		m.mount()
		t.Cleanup(m.unmount)
		test(m)
		return
	}
	onlyLong(t)
	if _, err := exec.LookPath("mkfs." + kind); err != nil || unix.Access("/dev/loop-control", unix.W_OK) != nil {
		t.Skipf("needs root, loop devices and mkfs.%s", kind)
	}
	pattern := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), os.Args[0],
		"-test.v", "-test.run", pattern, "-chaos.kills", fmt.Sprint(*killsFlag))
	cmd.Env = append(os.Environ(), ownMountsVariable+"=1", "ARION_BIN="+cluster.Binary(t))
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go also makes its mounts private
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.NoError(t, err)
	require.Contains(t, string(out), "--- PASS: "+t.Name())
}

func (m *image) run(program string, args ...string) string {
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(m.t, err, "%s %v: %s", program, args, out)
	return string(out)
}

func (m *image) mount() { m.run("mount", "-o", "loop", m.file, m.dir) }

func (m *image) unmount() {
	cluster.Eventually(m.t, patience, "all files to be closed", func() error { return unix.Unmount(m.dir, 0) })
}

func (m *image) sync() { m.run("sync", "--file-system", m.dir) }

// cutPower makes ext4 or xfs drop all that is not on its device, kills the processes that use it, and mounts it again.
func (m *image) cutPower(pids ...int) {
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, which is also XFS_IOC_GOINGDOWN
	fd, err := unix.Open(m.dir, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	require.NoError(m.t, err)
	m.requireOwn(fd)
	require.NoError(m.t, unix.IoctlSetPointerInt(fd, shutdown, noLogFlush))
	require.NoError(m.t, unix.Close(fd))
	for _, pid := range pids {
		require.Positive(m.t, pid)
		_ = unix.Kill(pid, unix.SIGKILL) // it may have ended for the failure of its disk
	}
	m.unmount()
	m.mount()
}

// requireOwn ends the test unless an open file lies on the image. It keeps cutPower from the machine's own disks.
func (m *image) requireOwn(fd int) {
	var info unix.Stat_t
	require.NoError(m.t, unix.Fstat(fd, &info))
	device := fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(info.Dev), unix.Minor(info.Dev))
	backing, err := os.ReadFile(device + "/loop/backing_file")
	require.NoError(m.t, err, "%s is not on a loop device", m.dir)
	require.Equal(m.t, m.file, strings.TrimSpace(string(backing)))
}

// flipBit changes a file on the device. btrfs then fails every read of that page with EIO.
func (m *image) flipBit(path string) {
	m.sync()
	content, err := os.ReadFile(path)
	require.NoError(m.t, err)
	device, err := os.OpenFile(m.file, os.O_RDWR, 0)
	require.NoError(m.t, err)
	defer device.Close()
	blocks, err := unix.Mmap(int(device.Fd()), 0, imageBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	require.NoError(m.t, err)
	at := bytes.Index(blocks, content)
	require.Positive(m.t, at, "%s is not stored in one piece", path)
	blocks[at+len(content)/8] ^= 1 // among the records, since the outcomes of writes can fill half of a table file
	require.NoError(m.t, unix.Munmap(blocks))
	m.run("dd", "if="+path, "iflag=nocache", "count=0") // drops it from the page cache
	_, err = os.ReadFile(path)
	require.ErrorIs(m.t, err, unix.EIO)
}
