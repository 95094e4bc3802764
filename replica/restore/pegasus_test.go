package restore

import (
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// jsonDatabase stands in for the RocksDB of a Pegasus partition.
type jsonDatabase struct {
	Version string
	Rows    [][2][]byte
}

func openJSONDatabase(dir string) (engine.Foreign, error) {
	db := new(jsonDatabase)
	text, err := os.ReadFile(filepath.Join(dir, "data"))
	return db, errors.Join(err, json.Unmarshal(text, db))
}

func (db *jsonDatabase) Each(f func(k, v []byte) error) error {
	for _, row := range db.Rows {
		if err := f(row[0], row[1]); err != nil {
			return err
		}
	}
	return nil
}

func (db *jsonDatabase) OfFamily(string, string) ([]byte, error) { return []byte(db.Version), nil }
func (*jsonDatabase) Close()                                     {}

var upperHalf = key.Slots{From: key.SlotCount / 2, To: key.SlotCount}

// restorer fetches the upper half of a table.
type restorer struct {
	*Restorer
	t      *testing.T
	ctx    context.Context
	cancel context.CancelFunc
	dir    string
	source setting.Source
	at     store.Store
}

func newRestorer(t *testing.T) *restorer {
	r := &restorer{
		Restorer: &Restorer{Stores: store.Options{Dir: t.TempDir()}, Log: obs.Discard()},
		t:        t, dir: t.TempDir(), source: setting.Source{URL: "file:.", Backup: "c/9", Table: "users"},
	}
	r.ctx, r.cancel = context.WithCancel(t.Context())
	var err error
	r.at, err = r.Stores.Open(r.source.URL)
	require.NoError(t, err)
	return r
}

func (r *restorer) restoreDir() string { return shard.RestoreDir(r.dir) }

// try restores. The replica begins with whatever is in its restore directory, so a failure must leave none.
func (r *restorer) try() error {
	to := Target{Dir: r.dir, Slots: upperHalf, From: r.source, Progress: func(string) {}, AwaitSpace: ampleSpace}
	err := r.Fetch(r.ctx, to)
	_, missing := os.Stat(r.restoreDir())
	require.Equal(r.t, err == nil, missing == nil, err)
	return err
}

const pegasusTable, checkpointMS = "c/9/users_7/", 9000

// pegasusRestorer has a backup of the records 0 to 63, and returns those that belong to its replica.
func pegasusRestorer(t *testing.T, partitions int32) (r *restorer, own [][]byte) {
	r = newRestorer(t)
	r.Engines, r.OpenForeign = mem.Opener{}, openJSONDatabase
	r.Stores.Key = make([]byte, 32) // is for our own backups only
	r.putPlain("c/9/backup_info", "{}")
	r.putPlain(pegasusTable+"meta/app_metadata", fmt.Sprintf(`{"app_id":7,"app_name":"users","partition_count":%d,"max_replica_count":3}`, partitions))
	all := make([]jsonDatabase, partitions)
	for n := range byte(64) {
		stored := key.AppendStored(nil, []byte{n}, nil)
		hash, err := key.HashOf(stored[key.SlotLen:])
		require.NoError(t, err)
		db := &all[hash%uint64(partitions)]
		db.Rows = append(db.Rows, [2][]byte{stored[key.SlotLen:], {0, 0, 0, 0, n}})
		if upperHalf.Owns(stored) {
			own = append(own, stored)
		}
	}
	for i, db := range all {
		r.putPartition(i, db)
	}
	return r, own
}

// putPlain is put without encryption, and without the syncs that would take most of a test's time.
func (r *restorer) putPlain(name, content string) {
	file := filepath.Join(r.Stores.Dir, name)
	require.NoError(r.t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(r.t, os.WriteFile(file, []byte(content), 0o600))
}

func (r *restorer) putPartition(index int, db jsonDatabase) {
	data, err := json.Marshal(db)
	require.NoError(r.t, err)
	dir := pegasusTable + strconv.Itoa(index)
	r.putPlain(dir+"/current_checkpoint", "chkpt")
	r.putPlain(dir+"/chkpt/data", string(data))
	r.putPlain(dir+"/chkpt/backup_metadata", fmt.Sprintf(`{"checkpoint_timestamp":%d,"files":[{"name":"data","size":%d,"md5":"%x"}]}`, checkpointMS, len(data), md5.Sum(data)))
}

// converted restores, and reads the result.
func (r *restorer) converted() (keys, values [][]byte) {
	require.NoError(r.t, r.try())
	left, err := os.ReadDir(filepath.Dir(r.restoreDir()))
	require.NoError(r.t, err)
	require.Len(r.t, left, 1, "scratch files stay")
	e, err := mem.Opener{}.Open(r.restoreDir(), engine.Options{MustExist: true})
	require.NoError(r.t, err)
	defer e.Close()
	it, err := e.NewIter(engine.IterOptions{})
	require.NoError(r.t, err)
	defer it.Close()
	var page engine.Page
	require.NoError(r.t, it.Next(1000, 1<<20, &page))
	for i := range page.Len() {
		keys, values = append(keys, page.Key(i)), append(values, page.Value(i))
	}
	return keys, values
}

func TestShardGetsItsRecordsFromAnyNumberOfPartitions(t *testing.T) {
	for _, partitions := range []int32{1, 2, 3, 8} {
		r, own := pegasusRestorer(t, partitions)
		if partitions%2 == 0 { // partition 0 lies in the lower half, and is not fetched
			require.NoError(t, r.at.Remove(r.ctx, pegasusTable+"0/chkpt/data"))
		}
		keys, _ := r.converted()
		require.ElementsMatch(t, own, keys, "%d partitions", partitions)
	}
}

func TestPegasusValuesKeepExpiryAndWriteTime(t *testing.T) {
	const expire, at2ms = "\x00\x00\x00\x07", "\x00\x00\x00\x00\x00\x07\xd0"
	for _, tc := range []struct {
		version, header string
		writtenMS       uint64 // 0: the record is left out
	}{
		{"", expire, checkpointMS},
		{"1", expire + at2ms + "\x02", 2},
		{"1", expire + at2ms + "\x03", 0},
	} {
		r, own := pegasusRestorer(t, 1)
		r.putPartition(0, jsonDatabase{tc.version, [][2][]byte{{}, {own[0][key.SlotLen:], []byte(tc.header + "data")}}})
		_, values := r.converted()
		if tc.writtenMS == 0 {
			require.Empty(t, values)
			continue
		}
		require.Len(t, values, 1, "the empty key is no record")
		h, data, err := record.Decode(values[0])
		require.NoError(t, err)
		require.Equal(t, record.Header{Expire: 7, Index: importedVersion, WriteTimeMS: tc.writtenMS}, h)
		require.Equal(t, "data", string(data))
	}
}

// Of four partitions, 1 and 3 make the upper half.
func TestBadPartitionIsSkippedOnlyOnRequest(t *testing.T) {
	r, own := pegasusRestorer(t, 4)
	r.putPlain(pegasusTable+"1/chkpt/data", "damaged")
	require.ErrorContains(t, r.try(), "partition 1")
	r.source.SkipBad = true
	keys, _ := r.converted()
	require.NotEmpty(t, keys)
	require.ElementsMatch(t, slices.DeleteFunc(own, key.PartitionSlots(1, 4).Owns), keys)
}

// Replicas would begin with different records if one skipped what only it cannot read, or half a partition.
func TestWhatIsNeverSkipped(t *testing.T) {
	failing := func(op faulty.Op) func(*restorer) {
		plan := new(faulty.Plan)
		plan.Add(faulty.Fault{Op: op, Err: engine.ErrNoSpace})
		return func(r *restorer) { r.Engines = faulty.Opener{Base: mem.Opener{}, Plan: plan} }
	}
	for name, spoil := range map[string]func(*restorer){
		"store unmounted meanwhile": func(r *restorer) {
			r.OpenForeign = func(dir string) (engine.Foreign, error) {
				require.NoError(t, os.RemoveAll(r.Stores.Dir))
				return openJSONDatabase(dir)
			}
		},
		"unknown form": func(r *restorer) { r.putPartition(3, jsonDatabase{Version: "3"}) },
		"short value":  func(r *restorer) { r.putPartition(3, jsonDatabase{Rows: [][2][]byte{{{0, 1, 1}, {0}}}}) },
		"short key":    func(r *restorer) { r.putPartition(3, jsonDatabase{Rows: [][2][]byte{{{9}, {0, 0, 0, 0}}}}) },
		"not written":  failing(faulty.Apply),
		"not durable":  failing(faulty.Flush),
	} {
		r, _ := pegasusRestorer(t, 4)
		r.source.SkipBad = true
		spoil(r)
		require.Error(t, r.try(), name)
	}
}

// A partition may be larger than memory, and a stopping server does not wait for its end.
func TestConversionWritesAndStopsBatchByBatch(t *testing.T) {
	r := newRestorer(t)
	e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer e.Close()
	c := &conversion{ctx: r.ctx, slots: key.AllSlots, to: e, awaitSpace: ampleSpace}
	convertHalfABatch := func() error { return c.record(0, 1, key.Append(nil, []byte("k"), nil), make([]byte, convertBytes/2)) }

	require.NoError(t, convertHalfABatch())
	require.NoError(t, convertHalfABatch())
	require.Zero(t, c.batch.Len())

	r.cancel()
	require.NoError(t, convertHalfABatch())
	require.ErrorIs(t, convertHalfABatch(), context.Canceled)
}

// The operator may repair the backup between two attempts, and other replicas may see only the
// repaired one. Nothing of the first attempt must remain.
func TestInterruptedConversionStartsOver(t *testing.T) {
	r, _ := pegasusRestorer(t, 4)
	r.putPlain(pegasusTable+"3/chkpt/data", "damaged")
	require.ErrorContains(t, r.try(), "partition 3")

	r.putPartition(1, jsonDatabase{})
	r.putPartition(3, jsonDatabase{})
	keys, _ := r.converted()
	require.Empty(t, keys)
}

func ampleSpace() error { return nil }
