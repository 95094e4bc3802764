package backup_test

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	clientadmin "github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// folder is a backup as Apache Pegasus makes it.
type folder struct {
	*testing.T
	dir, maker string
}

func newFolder(t *testing.T, dir string) *folder {
	maker := filepath.Join(t.TempDir(), "pegasus")
	cluster.DependOnCheckout()
	out, err := exec.CommandContext(t.Context(), "g++", "-std=c++17", "-o", maker, "testdata/pegasus.cc", "-lrocksdb").CombinedOutput()
	require.NoError(t, err, string(out))
	return &folder{t, dir, maker}
}

func (f *folder) write(name string, v any) {
	f.Helper()
	text, ok := v.(string)
	if !ok {
		b, err := json.Marshal(v)
		require.NoError(f, err)
		text = string(b)
	}
	path := filepath.Join(f.dir, name)
	require.NoError(f, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(f, os.WriteFile(path, []byte(text), 0o600))
	sum := md5.Sum([]byte(text)) // as its provider of local files does
	hidden := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".meta")
	require.NoError(f, os.WriteFile(hidden, fmt.Appendf(nil, `{"size":%d,"md5":"%x"}`, len(text), sum), 0o600))
}

// partition writes the database of one; rows are lines for the maker.
func (f *folder) partition(name string, rows []byte, version ...string) {
	f.Helper()
	point := name + "/chkpt_10.0.0.1_34801"
	dir := filepath.Join(f.dir, point)
	require.NoError(f, os.MkdirAll(dir, 0o700))
	cmd := exec.CommandContext(f.Context(), f.maker, append([]string{dir}, version...)...)
	cmd.Stdin = bytes.NewReader(rows)
	out, err := cmd.CombinedOutput()
	require.NoError(f, err, string(out))
	type file struct {
		Name string `json:"name"`
		Size int    `json:"size"`
		MD5  string `json:"md5"`
	}
	var files []file
	entries, err := os.ReadDir(dir)
	require.NoError(f, err)
	for _, e := range entries {
		if e.Name() == "LOCK" || e.Name() == "LOG" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		require.NoError(f, err)
		files = append(files, file{e.Name(), len(text), fmt.Sprintf("%x", md5.Sum(text))})
	}
	f.write(point+"/backup_metadata", map[string]any{"checkpoint_decree": 77, "checkpoint_timestamp": 1700000000000, "files": files})
	f.write(name+"/current_checkpoint", filepath.Base(point))
}

// TestPegasusFolder: a backup made by Apache Pegasus is restored to the last record.
func TestPegasusFolder(t *testing.T) {
	skip.IfShort(t)
	f := start(t)
	const partitions = 4
	b := newFolder(t, f.c.BackupDir())
	root := "onebox/1700000000000/"
	rows, want := make([]bytes.Buffer, partitions), map[string]string{}
	tomorrow := uint32(time.Now().Add(24*time.Hour).Unix() - key.EpochUnix)
	put := func(hashKey, sortKey, value string, expire uint32) {
		p := key.Hash([]byte(hashKey), []byte(sortKey)) % partitions
		stored := binary.BigEndian.AppendUint32(nil, expire)
		if p != 3 { // of an older release
			stored = binary.BigEndian.AppendUint64(stored, 1700000000000000<<8|1<<1)
		}
		fmt.Fprintf(&rows[p], "x%x x%x\n", key.Append(nil, []byte(hashKey), []byte(sortKey)), append(stored, value...))
		if expire != 1 {
			want[hashKey+"/"+sortKey] = value
		}
	}
	for i := range 2000 {
		put(fmt.Sprint("user", i), "name", strings.Repeat("v", i%50), 0)
		put(fmt.Sprint("user", i%100), fmt.Sprint("visit", i), "\x00\xff", tomorrow)
	}
	put("", "without hash key", "value", 0)
	put("gone", "", "value", 1)
	rows[0].WriteString("x x00000000\n") // a write without data
	for i := range rows {
		version := []string{"1"}
		if i == 3 {
			version = nil
		}
		b.partition(fmt.Sprintf("%susers_7/%d", root, i), rows[i].Bytes(), version...)
	}
	b.write(root+"users_7/meta/app_metadata", map[string]any{
		"status": "AS_AVAILABLE", "app_type": "pegasus", "app_name": "users", "app_id": 7, "partition_count": partitions, "max_replica_count": 3,
	})

	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	q := &admin.ConfigurationRestoreRequest{ClusterName: "onebox", TimeStamp: 1700000000000, AppName: "users", AppID: 7, NewAppName_: "then", BackupProviderName: "local_service"}
	restore := func() *admin.ConfigurationCreateAppResponse {
		r := admin.NewConfigurationCreateAppResponse()
		require.NoError(t, pool.Call(t.Context(), f.c.Metas()[0], frame.RPCStartRestore, q, r))
		return r
	}
	require.Equal(t, code.InvalidParameters, restore().Err.Code(), "it is not whole")
	b.write(root+"backup_info", map[string]any{"backup_id": 1700000000000, "start_time_ms": 1700000000000, "end_time_ms": 1700000001000, "app_id": 7, "app_name": "users"})
	q.AppID = 8
	require.Equal(t, code.InvalidParameters, restore().Err.Code())
	q.AppID = 7
	r := restore()
	require.Equal(t, code.OK, r.Err.Code(), r.GetHintMessage())
	f.c.Eventually("restored table", func() error { return f.admin.WaitReady(f.ctx, "then") })
	then := f.admin.Client().Table("then")
	require.Equal(t, want, f.records(then))
	ttl, err := then.TTL(t.Context(), []byte("user1"), []byte("visit1"))
	require.NoError(t, err)
	require.Greater(t, ttl, 23*time.Hour)
	status := admin.NewConfigurationQueryRestoreResponse()
	require.NoError(t, pool.Call(t.Context(), f.c.Metas()[0], frame.RPCQueryRestoreStatus, &admin.ConfigurationQueryRestoreRequest{RestoreAppID: r.Appid}, status))
	require.Equal(t, []int32{1000, 1000, 1000, 1000}, status.RestoreProgress)

	// A damaged folder is refused by the name of the file.
	damaged, err := filepath.Glob(filepath.Join(b.dir, root, "users_7/2/chkpt_*/*.sst"))
	require.NoError(t, err)
	require.NoError(t, os.Truncate(damaged[0], 100))
	q.NewAppName_ = "half"
	require.Equal(t, code.OK, restore().Err.Code())
	f.c.Eventually("refusal", func() error {
		text, err := f.command("backup.restores")
		if err == nil && !strings.Contains(text, filepath.Base(damaged[0])) {
			err = fmt.Errorf("%s", text)
		}
		return err
	})
	_, err = f.admin.Client().Table("half").Get(t.Context(), []byte("user1"), []byte("name"))
	require.Error(t, err)
	require.NotErrorIs(t, err, client.ErrNotFound)

	// Whoever asks for it gets the other partitions.
	q.NewAppName_, q.SkipBadPartition = "rest", true
	require.Equal(t, code.OK, restore().Err.Code())
	f.c.Eventually("table without the damaged partition", func() error { return f.admin.WaitReady(f.ctx, "rest") })
	for name := range want {
		hashKey, sortKey, _ := strings.Cut(name, "/")
		if key.Hash([]byte(hashKey), []byte(sortKey))%partitions == 2 {
			delete(want, name)
		}
	}
	require.Equal(t, want, f.records(f.admin.Client().Table("rest")))
}

// TestPolicies: the tools of Pegasus make, see and change backups.
func TestPolicies(t *testing.T) {
	f := start(t)
	f.fill(f.create("users", "1"), 50, "value")
	tables, err := f.admin.ListTables(f.ctx, clientadmin.StatusAvailable)
	require.NoError(t, err)
	id := tables[0].ID
	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	call := func(name string, q, r frame.Message) {
		t.Helper()
		require.NoError(t, pool.Call(t.Context(), f.c.Metas()[0], name, q, r))
	}
	once := admin.NewStartBackupAppResponse()
	call(frame.RPCStartBackupApp, &admin.StartBackupAppRequest{BackupProviderType: "fds", AppID: id}, once)
	require.Equal(t, code.InvalidParameters, once.Err.Code())
	once = admin.NewStartBackupAppResponse()
	call(frame.RPCStartBackupApp, &admin.StartBackupAppRequest{BackupProviderType: "local_service", AppID: id, BackupPath: new("nightly")}, once)
	require.Equal(t, code.OK, once.Err.Code(), once.HintMessage)
	f.c.Eventually("end of the backup", func() error {
		status := admin.NewQueryBackupStatusResponse()
		call(frame.RPCQueryBackupStatus, &admin.QueryBackupStatusRequest{AppID: id, BackupID: once.BackupID}, status)
		if status.Err.Code() != code.OK || len(status.BackupItems) != 1 {
			return fmt.Errorf("%v", status)
		}
		if i := status.BackupItems[0]; i.EndTimeMs == 0 || i.IsBackupFailed || i.BackupPath != "nightly" {
			return fmt.Errorf("%v", i)
		}
		return nil
	})
	made := admin.NewConfigurationCreateAppResponse()
	call(frame.RPCStartRestore, &admin.ConfigurationRestoreRequest{
		ClusterName: "any", TimeStamp: *once.BackupID, AppName: "users", AppID: id, NewAppName_: "then", BackupProviderName: "local_service", RestorePath: new("nightly"),
	}, made)
	require.Equal(t, code.OK, made.Err.Code(), made.GetHintMessage())
	f.c.Eventually("restored table", func() error { return f.admin.WaitReady(f.ctx, "then") })
	require.Len(t, f.records(f.admin.Client().Table("then")), 50)

	policy := &admin.ConfigurationAddBackupPolicyRequest{
		BackupProviderType: "local_service", PolicyName: "daily", AppIds: []int32{id}, BackupIntervalSeconds: 3600, BackupHistoryCountToKeep: 3, StartTime: "24:0",
	}
	added := admin.NewConfigurationAddBackupPolicyResponse()
	call(frame.RPCAddBackupPolicy, policy, added)
	require.Equal(t, code.InvalidParameters, added.Err.Code())
	policy.BackupIntervalSeconds, added = 86400, admin.NewConfigurationAddBackupPolicyResponse()
	call(frame.RPCAddBackupPolicy, policy, added)
	require.Equal(t, code.OK, added.Err.Code(), added.HintMessage)
	query := func() *admin.ConfigurationQueryBackupPolicyResponse {
		r := admin.NewConfigurationQueryBackupPolicyResponse()
		call(frame.RPCQueryBackupPolicy, &admin.ConfigurationQueryBackupPolicyRequest{PolicyNames: []string{"daily", "nosuch"}, BackupInfoCount: 3}, r)
		require.Equal(t, code.OK, r.Err.Code(), r.GetHintMsg())
		require.Contains(t, r.GetHintMsg(), "nosuch")
		return r
	}
	f.c.Eventually("a backup of the policy", func() error {
		if r := query(); len(r.BackupInfos[0]) != 1 || r.BackupInfos[0][0].EndTimeMs == 0 {
			return fmt.Errorf("%v", r.BackupInfos)
		}
		return nil
	})
	changed := admin.NewConfigurationModifyBackupPolicyResponse()
	call(frame.RPCModifyBackupPolicy, &admin.ConfigurationModifyBackupPolicyRequest{
		PolicyName: "daily", IsDisable: new(true), StartTime: new("03:30"), BackupHistoryCountToKeep: new(int32(5)), RemovalAppids: []int32{id},
	}, changed)
	require.Equal(t, code.OK, changed.Err.Code(), changed.HintMessage)
	p := query().Policys[0]
	require.True(t, p.IsDisable)
	require.Equal(t, "03:30", p.StartTime)
	require.EqualValues(t, 5, p.BackupHistoryCountToKeep)
	require.Equal(t, []int32{id}, p.AppIds, "none would mean all")
}
