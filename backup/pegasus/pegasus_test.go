package pegasus

import (
	"bytes"
	"context"
	"io"
	"maps"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
)

type files = map[string]string

// storeOf has the files of all sets. Later ones replace earlier ones; an empty text removes one.
func storeOf(t *testing.T, sets ...files) store.Store {
	dir, all, tree := t.TempDir(), files{}, fstest.MapFS{}
	for _, set := range sets {
		maps.Copy(all, set)
	}
	for name, text := range all {
		if text != "" {
			tree[name] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	require.NoError(t, os.CopyFS(dir, tree))
	s, err := store.Options{Dir: dir}.Open("file:.")
	require.NoError(t, err)
	return s
}

var oneBackup = files{
	"c/9/backup_info":                     `{"end_time_ms":9}`,
	"c/9/users_1_8/meta/app_metadata":     `{"app_id":8,"app_name":"users_1","partition_count":1,"max_replica_count":3}`,
	"c/9/users_7/meta/app_metadata":       `{"app_id":7,"app_name":"users","partition_count":1,"max_replica_count":3}`,
	"c/9/users_7/0/current_checkpoint":    "chkpt",
	"c/9/users_7/0/chkpt/backup_metadata": `{"files":[{"name":"1.sst","size":3,"md5":"900150983cd24fb0d6963f7d28e17f72"}]}`,
	"c/9/users_7/0/chkpt/1.sst":           "abc",
}

func fetchFirst(t *testing.T, s store.Store, to io.Writer) error {
	table, err := Open(t.Context(), s, "c/9", "users")
	if err != nil {
		return err
	}
	c, err := table.Partition(t.Context(), 0)
	if err != nil {
		return err
	}
	return c.Fetch(t.Context(), c.Files[0], to)
}

func TestReadBackup(t *testing.T) {
	var got bytes.Buffer
	require.NoError(t, fetchFirst(t, storeOf(t, oneBackup), &got))
	require.Equal(t, "abc", got.String())
	for _, tc := range []struct {
		name, text string
		want       error
	}{
		{"backup_info", "", store.ErrNotExist},
		{"users_7/meta/app_metadata", "", store.ErrNotExist},
		{"users_7/meta/app_metadata", "{", backup.ErrDamaged},
		{"users_7/meta/app_metadata", oneBackup["c/9/users_1_8/meta/app_metadata"], backup.ErrDamaged},
		{"users_7/0/chkpt/backup_metadata", `{"files":[{"name":"../x"}]}`, backup.ErrDamaged},
		{"users_7/0/chkpt/1.sst", "abd", backup.ErrDamaged},
		{"users_7/0/chkpt/1.sst", "", store.ErrNotExist},
	} {
		require.ErrorIs(t, fetchFirst(t, storeOf(t, oneBackup, files{"c/9/" + tc.name: tc.text}), io.Discard), tc.want, "%s: %q", tc.name, tc.text)
	}
}

func TestList(t *testing.T) {
	all, err := List(t.Context(), storeOf(t, oneBackup, files{"c/policy/5/backup_info": "{", "c/10/users_7/meta/app_metadata": "not whole"}))
	require.NoError(t, err)
	require.Len(t, all, 2)
	require.Equal(t, "c/policy/5", all[0].ID)
	require.NotEmpty(t, all[0].Trouble)
	require.Equal(t, []string{"users", "users_1"}, []string{all[1].Tables[0].Name, all[1].Tables[1].Name})
}

func TestOpenLoad(t *testing.T) {
	s := storeOf(t, files{
		"t/bulk_load_info": `{"app_id":7,"partition_count":2}`, "t/0/bulk_load_metadata": `{"files":[],"file_total_size":0}`,
		"odd/bulk_load_info": `{"partition_count":3}`,
	})
	l, err := OpenLoad(t.Context(), s, "t")
	require.NoError(t, err)
	require.EqualValues(t, 7, l.TableID)
	_, err = l.Partition(t.Context(), 0)
	require.NoError(t, err, "a partition may be empty")
	_, err = l.Partition(t.Context(), 1)
	require.ErrorIs(t, err, store.ErrNotExist, "but not missing")
	for dir, want := range map[string]error{"odd": backup.ErrDamaged, "none": store.ErrNotExist, "../t": store.ErrNotExist} {
		_, err = OpenLoad(t.Context(), s, dir)
		require.ErrorIs(t, err, want, dir)
	}
}

func TestValues(t *testing.T) {
	const expire, tag = "\x00\x00\x00\x07", "\x00\x00\x00\x00\x00\x07\xd0\x03" // 2000 µs, cluster 1, deleted
	for version, header := range map[string]string{"": expire, "1": expire + tag, "2": "\x82" + expire + tag} {
		form, err := FormOf([]byte(version))
		require.NoError(t, err)
		want := Value{Expire: 7, Data: []byte("data")}
		if form > 0 {
			want.UnixMS, want.Deleted = 2, true
		}
		got, err := form.Read([]byte(header + "data"))
		require.NoError(t, err)
		require.Equal(t, want, got)
		_, err = form.Read([]byte(header[1:]))
		require.ErrorIs(t, err, backup.ErrDamaged)
	}
	_, err := FormOf([]byte("3"))
	require.Error(t, err)
}

func FuzzValue(f *testing.F) {
	f.Add(uint8(2), []byte("\x82123456789012data"))
	f.Fuzz(func(t *testing.T, form uint8, b []byte) {
		if v, err := Form(form % 3).Read(b); err == nil {
			require.Equal(t, b[[]int{4, 12, 13}[form%3]:], v.Data)
		}
	})
}

func TestFetchStopsAtTheAnnouncedSize(t *testing.T) {
	var got bytes.Buffer
	s := storeOf(t, oneBackup, files{"c/9/users_7/0/chkpt/1.sst": "abc, and enough to fill a disk"})
	require.ErrorIs(t, fetchFirst(t, s, &got), backup.ErrDamaged)
	require.LessOrEqual(t, got.Len(), 4)
}

// A server that stops waits for its restores, and a directory does not look at the context.
func TestFetchEndsWithItsContext(t *testing.T) {
	c, err := readFiles(t.Context(), storeOf(t, oneBackup), "c/9/users_7/0/chkpt", checkpointName)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, c.Fetch(ctx, c.Files[0], io.Discard), context.Canceled)
}

// An operator may point the URL at any folder above a backup, or at the backup itself. The name
// that is listed must then lead a restore to this package, and to the table.
func TestEveryListedBackupOpens(t *testing.T) {
	for _, tc := range []struct{ folder, id, cluster string }{
		{"c/policy/9/", "c/policy/9", "c"},
		{"c/9/", "c/9", "c"},
		{"9/", "./9", ""},
		{"", "./", ""},
	} {
		t.Run(tc.id, func(t *testing.T) {
			moved := files{}
			for name, text := range oneBackup {
				moved[tc.folder+strings.TrimPrefix(name, "c/9/")] = text
			}
			s := storeOf(t, moved)

			all, err := List(t.Context(), s)
			require.NoError(t, err)
			require.Len(t, all, 1)
			require.True(t, Is(all[0].ID))
			require.Equal(t, tc.id, all[0].ID)
			require.Equal(t, tc.cluster, all[0].Cluster)

			table, err := Open(t.Context(), s, tc.id, "users")
			require.NoError(t, err)
			c, err := table.Partition(t.Context(), 0)
			require.NoError(t, err)
			require.Equal(t, tc.folder+"users_7/0/chkpt", c.dir, "S3 does not resolve dots")
		})
	}
}

// The new table is made from these numbers, so each is checked against the folder or for sense.
func TestImplausibleTableIsDamage(t *testing.T) {
	const name = "c/9/users_7/meta/app_metadata"
	for _, tc := range []struct{ good, bad string }{
		{`"app_id":7`, `"app_id":8`},
		{`"app_name":"users"`, `"app_name":"orders"`},
		{`"partition_count":1`, `"partition_count":0`},
		{`"max_replica_count":3`, `"max_replica_count":0`},
	} {
		s := storeOf(t, oneBackup, files{name: strings.Replace(oneBackup[name], tc.good, tc.bad, 1)})
		_, err := Open(t.Context(), s, "c/9", "users")
		require.ErrorIs(t, err, backup.ErrDamaged, tc.bad)
	}
}

// A restore takes the last backup of the list, and names do not sort by time.
func TestBackupsAreListedByTimeWithTheirOwnSizes(t *testing.T) {
	all, err := List(t.Context(), storeOf(t, files{
		"c/1/backup_info":  `{"end_time_ms":20}`,
		"c/1/a_1/0/file":   "1",
		"c/1/a_1/1/file":   "22",
		"c/1/b_2/0/file":   "4444",
		"c/10/backup_info": `{"end_time_ms":10}`,
		"c/10/a_1/0/file":  "88888888",
	}))
	require.NoError(t, err)
	require.Equal(t, []plan.Summary{
		{ID: "c/10", Cluster: "c", Ended: time.UnixMilli(10), Bytes: 8, Tables: []plan.TableSummary{{Name: "a", Bytes: 8}}},
		{ID: "c/1", Cluster: "c", Ended: time.UnixMilli(20), Bytes: 7, Tables: []plan.TableSummary{{Name: "a", Bytes: 3}, {Name: "b", Bytes: 4}}},
	}, all)
}
