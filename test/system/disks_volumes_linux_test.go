package system

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/cluster"
)

// volume mounts a small file system in memory, or skips the test.
func volume(t *testing.T, name string) string {
	dir := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.Mkdir(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=96m"); err != nil {
		t.Skipf("no right to mount: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

// fillVolume leaves so many bytes of a volume free, and returns what undoes that.
func fillVolume(t *testing.T, dir string, leave int64) (undo func()) {
	var st syscall.Statfs_t
	require.NoError(t, syscall.Statfs(dir, &st))
	path := filepath.Join(dir, "ballast")
	require.NoError(t, os.WriteFile(path, make([]byte, int64(st.Bavail)*4096-leave), 0o600))
	return func() { require.NoError(t, os.Remove(path)) }
}

func TestRealVolumes(t *testing.T) {
	a, b, log := volume(t, "a"), volume(t, "b"), volume(t, "log")
	r := newRig(t, cluster.Start(t, cluster.Options{Replicas: 1, Log: quiet(), Change: func(name string, cfg *config.Config) {
		if name == server {
			cfg.Replica.DataDirs, cfg.Replica.LogDir, cfg.Replica.DiskLowWater = config.PathsOf(a), log, 8*config.MB
		}
	}}))
	r.write(100, 20<<10)
	r.Stop(server) // the engines write table files
	r.Restart(server)
	r.await("a=4")
	require.Regexp(t, `\(log\) +`+log, r.shell("node", "disk"))
	require.FileExists(t, log+"/raft/settings.json")

	// The calls of Pegasus's admin-cli.
	call := func(name string, arg, reply frame.Message) {
		require.NoError(t, toolapi.Of(r.admin.Client()).NodeCall(t.Context(), r.Addr(server), name, arg, reply))
	}
	added := wire.NewAddNewDiskResponse()
	call(frame.RPCAddNewDisk, &wire.AddNewDiskRequest{DiskStr: "b:" + b + ",c:" + b + "/missing"}, added)
	require.Equal(t, code.InvalidParameters, added.Err.Code())
	require.Contains(t, added.GetErrHint(), "added before the failure: b")
	tables := wire.NewQueryAppInfoResponse()
	call(frame.RPCQueryAppInfo, wire.NewQueryAppInfoRequest(), tables)
	migrate := func(from, to string) code.Code {
		moved := wire.NewReplicaDiskMigrateResponse()
		call(frame.RPCReplicaDiskMigrate, &wire.ReplicaDiskMigrateRequest{Pid: &base.Gpid{AppID: tables.Apps[0].AppID}, OriginDisk: from, TargetDisk: to}, moved)
		return moved.Err.Code()
	}
	require.Equal(t, code.ObjectNotFound, migrate("a", "c"))
	require.Equal(t, code.InvalidParameters, migrate("b", "a"))
	require.Equal(t, code.OK, migrate("a", "b"))
	r.await("a=3 b=1")
	r.verify()

	// b is full, and a has no room for its replica: only that shard refuses writes.
	emptyA, emptyB := fillVolume(t, a, 14<<20), fillVolume(t, b, 4<<20)
	r.await("a=3 b=1,full")
	var refusals []error
	for i := range 100 {
		if err := r.table.Set(t.Context(), fmt.Append(nil, "probe", i), nil, nil); err != nil {
			refusals = append(refusals, err)
		}
	}
	require.InDelta(t, 25, len(refusals), 15)
	require.ErrorContains(t, errors.Join(refusals...), "disk")
	r.refused("disk b is full", "doctor")
	emptyA()
	r.await("a=4 b=0,full")
	r.Eventually("no writes count as refused", func() error {
		if r.gauge("arion_replica_disk_full") != 0 {
			return errors.New("they do")
		}
		return nil
	})
	emptyB()
	r.write(20, 10)
	r.verify()
}
