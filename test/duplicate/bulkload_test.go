package duplicate

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
)

// spark writes folders as pegasus-spark does.
type spark struct {
	*testing.T
	dir, maker string
}

func newSpark(t *testing.T, dir string) spark {
	maker := filepath.Join(t.TempDir(), "table")
	out, err := exec.CommandContext(t.Context(), "g++", "-std=c++17", "-o", maker, "testdata/table.cc", "-lrocksdb").CombinedOutput()
	require.NoError(t, err, string(out))
	return spark{t, dir, maker}
}

func (s spark) write(name, format string, args ...any) {
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, name), fmt.Appendf(nil, format, args...), 0o600))
}

// partition writes the only file of one; rows are lines for the maker.
func (s spark) partition(index int, rows []byte) {
	path := filepath.Join(s.dir, fmt.Sprint(index), "1.sst")
	require.NoError(s, os.MkdirAll(filepath.Dir(path), 0o700))
	cmd := exec.CommandContext(s.Context(), s.maker, path)
	cmd.Stdin = bytes.NewReader(rows)
	out, err := cmd.CombinedOutput()
	require.NoError(s, err, string(out))
	b, err := os.ReadFile(path)
	require.NoError(s, err)
	s.write(fmt.Sprint(index, "/bulk_load_metadata"), `{"files":[{"name":"1.sst","size":%d,"md5":"%x"}],"file_total_size":%[1]d}`, len(b), md5.Sum(b))
}

func (s *side) call(name string, arg, reply frame.Message) {
	s.t.Helper()
	require.NoError(s.t, s.admin.Meta(s.t.Context(), name, arg, reply, false, func() error { return nil }))
}

func (s *side) startLoad() code.Code {
	r := admin.NewStartBulkLoadResponse()
	s.call(frame.RPCStartBulkLoad, &admin.StartBulkLoadRequest{AppName: table, ClusterName: "onebox", FileProviderType: "local_service", RemoteRootPath: "loads"}, r)
	return r.Err.Code()
}

func (s *side) awaitLoad(want admin.BulkLoadStatus) (r *admin.QueryBulkLoadResponse) {
	cluster.Eventually(s.t, patience, want.String(), func() error {
		r = admin.NewQueryBulkLoadResponse()
		if s.call(frame.RPCQueryBulkLoadStatus, &admin.QueryBulkLoadRequest{AppName: table}, r); r.AppStatus != want {
			return fmt.Errorf("%v: %s", r.AppStatus, r.GetHintMsg())
		}
		return nil
	})
	return r
}

// TestBulkLoad: the calls of Pegasus's tools load files to the last record, into a table that is written,
// split, restarted and duplicated meanwhile.
func TestBulkLoad(t *testing.T) {
	t.Parallel()
	const partitions, records = 16, 3000
	a, b := start(t, 3, 1), start(t, 1, 1)
	a.sendTo(1, b)
	require.Equal(t, code.ObjectNotFound, a.startLoad())
	files := newSpark(t, filepath.Join(a.BackupDir(), "loads/onebox", table))
	rows, want := make([][]byte, partitions), map[string]record{}
	for i := range records {
		hashKey := fmt.Appendf(nil, "user%04d", i)
		p := key.Hash(hashKey, nil) % partitions
		rows[p] = fmt.Appendf(rows[p], "%x %024x%x\n", key.Append(nil, hashKey, nil), 0, hashKey)
		want[fmt.Sprintf(`%q ""`, hashKey)] = record{value: string(hashKey)}
	}
	for i := range rows {
		files.partition(i, rows[i])
	}
	files.write("bulk_load_info", `{"app_id":99,"app_name":"t","partition_count":16}`)
	require.Equal(t, code.InconsistentState, a.startLoad())
	files.write("bulk_load_info", `{"app_id":1,"app_name":"t","partition_count":16}`)

	files.partition(15, []byte("000161 -\n"))
	require.Equal(t, code.OK, a.startLoad())
	require.Regexp(t, "nothing was loaded: file 1.sst of partition 15.*deletes", a.awaitLoad(admin.BulkLoadStatus_BLS_FAILED).GetHintMsg())
	require.Empty(t, equal(t, a, b))

	// A directory in the place of a file is an error that may heal: it holds the load up.
	held := filepath.Join(files.dir, "15/bulk_load_metadata")
	require.NoError(t, os.Remove(held))
	require.NoError(t, os.Mkdir(held, 0o700))
	a.set("user0000", "", "before", 0)
	require.Equal(t, code.OK, a.startLoad())
	require.Equal(t, code.Busy, a.startLoad())
	// The load is later than these, also by the clocks that both clusters judge by.
	a.set("user0001", "", "meanwhile", 0)
	require.NoError(t, a.table.Del(t.Context(), []byte("user0000"), nil))
	b.sendTo(2, a)
	b.set("user0002", "", "over there", 0)
	require.Len(t, equal(t, a, b), 2)
	a.shell("bulk_load pause t")
	a.awaitLoad(admin.BulkLoadStatus_BLS_PAUSED)
	a.split()
	require.NoError(t, os.Remove(held))
	files.partition(15, rows[15])
	a.shell("bulk_load resume t")
	a.Stop(a.Replicas()[0])
	a.Restart(a.Replicas()[0])
	require.Len(t, a.awaitLoad(admin.BulkLoadStatus_BLS_SUCCEED).BulkLoadStates, partitions)
	require.Equal(t, want, equal(t, a, b))

	a.shell("bulk_load clear t")
	a.awaitLoad(admin.BulkLoadStatus_BLS_INVALID)
	a.set("user0001", "", "after", 0)
	require.Equal(t, "after", equal(t, a, b)[`"user0001" ""`].value)
	a.shell("bulk_load start t file:loads/onebox/t --wait")
	require.Equal(t, want, equal(t, a, b))
}
