package bulkload

import (
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/test/skip"
)

// row is a record of a file. Files are JSON here; test/duplicate has those of RocksDB.
type row struct{ Key, Value []byte }

func readJSON(path string, visit func(k, v []byte) error) error {
	var rows []row
	b, err := os.ReadFile(path)
	err = errors.Join(err, json.Unmarshal(b, &rows))
	for i := 0; err == nil && i < len(rows); i++ {
		err = visit(rows[i].Key, rows[i].Value)
	}
	return err
}

const perPartition = 50

func rowsOf(partition uint64) (rows []row) {
	for i := 0; len(rows) < perPartition; i++ {
		if hashKey := fmt.Appendf(nil, "%04d", i); key.Hash(hashKey, nil)%4 == partition {
			rows = append(rows, row{key.Append(nil, hashKey, nil), append(make([]byte, 12), hashKey...)})
		}
	}
	return rows
}

// fixture is a folder of four partitions, and a replica that it is loaded into.
type fixture struct {
	engine.Engine
	t         *testing.T
	dir, home string
	runner    *Runner
	load      setting.BulkLoad
	state     atomic.Pointer[apply.State]

	follows, full, losesEntries atomic.Bool
	awaitsBase                  atomic.Bool
	reads                       atomic.Int32 // of files
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		log := logrus.New()
		log.SetOutput(io.Discard)
		e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
		require.NoError(t, err)
		f := &fixture{Engine: e, t: t, dir: t.TempDir(), home: t.TempDir(), load: setting.BulkLoad{ID: 5, URL: "file:.", DataVersion: 1}}
		f.state.Store(&apply.State{Slots: key.AllSlots})
		f.runner = New(Options{Jobs: jobs.New(jobs.Options{}), Open: store.Options{Dir: f.dir}.Open, DiskLow: f.full.Load, Log: logrus.NewEntry(log),
			ReadTable: func(path string, visit func(k, v []byte) error) error {
				f.reads.Add(1)
				return readJSON(path, visit)
			}})
		defer f.runner.o.Jobs.Close()
		f.write("bulk_load_info", `{"partition_count":4}`)
		for p := range uint64(4) {
			f.partition(p, rowsOf(p)...)
		}
		test(t, f)
	})
}

func (f *fixture) write(name, text string) {
	path := filepath.Join(f.dir, name)
	require.NoError(f.t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

func (f *fixture) partition(p uint64, rows ...row) {
	b, err := json.Marshal(rows)
	require.NoError(f.t, err)
	f.write(fmt.Sprint(p, "/1.sst"), string(b))
	f.write(fmt.Sprint(p, "/bulk_load_metadata"), fmt.Sprintf(`{"files":[{"name":"1.sst","size":%d,"md5":"%x"}]}`, len(b), md5.Sum(b)))
}

// run lets the replica work for a while of synctest, with the load in a state.
func (f *fixture) run(state setting.LoadState) ops.ReplicaLoad {
	f.load.State = state
	f.runner.Tick([]Target{{Load: f.load, MaxValueSize: batchBytes, Shard: f}})
	time.Sleep(2 * maxPause)
	synctest.Wait()
	return append(f.runner.Status(), ops.ReplicaLoad{})[0]
}

// order is what the meta servers say. It reports whether the load is ingested then.
func (f *fixture) order(staged ops.Staged) bool {
	f.runner.Order(map[int64]ops.LoadOrder{0: {Staged: staged}})
	return f.run(f.load.State).Ingested
}

func (f *fixture) loadAll() { require.True(f.t, f.order(f.run(setting.LoadIngesting).Staged)) }

func (f *fixture) folders() []string {
	all, err := filepath.Glob(filepath.Join(f.home, "*"))
	require.NoError(f.t, err)
	return all
}

func (f *fixture) rows(o engine.IterOptions) *engine.Page {
	it, err := f.NewIter(o)
	require.NoError(f.t, err)
	defer it.Close()
	var p engine.Page
	require.NoError(f.t, it.Next(1<<20, 1<<30, &p))
	return &p
}

func (f *fixture) LoadState() apply.State { return *f.state.Load() }
func (f *fixture) Staging() shard.Staging { return shard.Staging(f.home) }
func (f *fixture) Leading() bool          { return !f.follows.Load() }

func (f *fixture) Ingest(l command.Load, _ []int64, done func(error)) {
	if f.losesEntries.Load() {
		done(kv.ErrTimeout)
		return
	}
	f.GiveUpLoad(l.Plan.ID, func(error) { done(f.Engine.Ingest(f.Staging().Tables(l))) })
}

func (f *fixture) GiveUpLoad(id uint64, done func(error)) {
	st := f.LoadState()
	st.Loads = &apply.Loads{LastLoad: apply.LastLoad{ID: id, Slots: st.Slots}}
	f.state.Store(&st)
	done(nil)
}

func TestIngestsOnlyWhenOrdered(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		staged := f.run(setting.LoadStaging).Staged
		require.False(t, f.order(staged), "files of other shards may be damaged")
		require.NoError(t, os.RemoveAll(f.dir))
		require.Equal(t, staged, f.run(setting.LoadIngesting).Staged, "the source is not needed again")
		require.False(t, f.order(ops.Staged{Plan: staged.Plan}), "the others have other records")
		for _, hindrance := range []*atomic.Bool{&f.follows, &f.losesEntries} {
			hindrance.Store(true)
			require.False(t, f.order(staged))
			hindrance.Store(false)
		}
		require.True(t, f.order(staged))
		require.Equal(t, 4*perPartition, f.rows(engine.IterOptions{}).Len())
		require.Empty(t, f.folders())
	})
}

func TestShardWithoutRecordsIngestsNothing(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for p := range uint64(4) {
			f.partition(p)
		}
		f.losesEntries.Store(true) // so Ingest cannot end the load
		f.loadAll()
		require.Empty(t, f.folders())
	})
}

func TestFeedTellsWhatIsStored(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		rows := rowsOf(1)
		rows[0].Value[3] = 107 // expires
		rows[3].Value[3] = 7   // has expired, which counts as a delete at the start
		rows[1].Value[11] = 1  // is deleted
		rows[2].Value = make([]byte, batchBytes)
		f.partition(1, rows...)
		f.state.Store(&apply.State{Slots: key.AllSlots, ChangesFrom: 1})
		f.load.StartMS, f.load.DefaultTTL = (record.EpochUnix+100)*1000, 60
		f.loadAll()
		changes, expiries := f.rows(engine.IterOptions{Lower: engine.LogPrefix}), map[uint32]int{}
		require.Equal(t, 2, changes.Len())
		for i := range changes.Len() {
			version, _ := apply.ChangesVersion(changes.Key(i))
			require.Equal(t, f.LoadState().PlanLoad(5).Version-uint64(i), version)
			require.NoError(t, feed.Read(changes.Value(i), func(c *feed.Change) error {
				stored, _, err := f.Get(c.Key, nil)
				require.Equal(t, record.Append(nil, record.Header{Expire: c.Expire, Index: version, WriteTimeMS: c.TimeMS}, c.Value), stored)
				require.True(t, c.Ends)
				expiries[c.Expire]++
				return err
			}))
		}
		require.Equal(t, map[uint32]int{107: 1, 100: 1, 160: 4*perPartition - 3}, expiries)
	})
}

func TestShardsSmallerThanPartitions(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for from := uint32(0); from < key.SlotCount; from += key.SlotCount / 8 {
			slots := key.Slots{From: from, To: from + key.SlotCount/8}
			f.state.Store(&apply.State{Slots: slots})
			f.loadAll()
			_, upper := slots.Bounds()
			require.Zero(t, f.rows(engine.IterOptions{Lower: upper}).Len())
		}
		require.Equal(t, 4*perPartition, f.rows(engine.IterOptions{}).Len())
		require.EqualValues(t, 8, f.reads.Load())
	})
}

func TestShardWithoutRecords(t *testing.T) {
	withFixture(t, func(_ *testing.T, f *fixture) {
		f.write("0/bulk_load_metadata", `{"files":[]}`)
		f.state.Store(&apply.State{Slots: key.PartitionSlots(0, 4), ChangesFrom: 1})
		f.loadAll()
	})
}

func TestStagesAnew(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		first := f.run(setting.LoadStaging).Staged
		require.NoError(t, os.Remove(filepath.Join(f.folders()[0], shard.StagedRecords)))
		require.Zero(t, f.runner.Status()[0].Staged)
		require.Equal(t, first, f.run(setting.LoadStaging).Staged, "the same source")

		f.partition(0, rowsOf(0)[1:]...)
		require.NoError(t, os.Truncate(filepath.Join(f.folders()[0], "ENTRY"), 3))
		changed := f.run(setting.LoadStaging).Staged
		require.True(t, changed.Plan == first.Plan && changed.Sum != first.Sum, "another source")

		f.state.Store(&apply.State{Slots: key.PartitionSlots(0, 2)})
		require.Zero(t, f.runner.Status()[0].Staged, "after a split")
		require.NotZero(t, f.run(setting.LoadStaging).Staged)
		require.Len(t, f.folders(), 1)
	})
}

func TestWaitsWhilePausedOrFull(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.load.Paused = true
		f.run(setting.LoadStaging)
		f.load.Paused = false
		f.full.Store(true)
		require.Equal(t, errDiskLow.Error(), f.run(setting.LoadStaging).Error)
		require.Zero(t, f.reads.Load())
		require.Empty(t, f.folders())
		f.full.Store(false)
		status := f.run(setting.LoadStaging)
		require.Empty(t, status.Error)
		require.NotZero(t, status.Staged)
	})
}

func TestStopsWithinAFileWhenTheDiskIsLow(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.partition(0, row{rowsOf(0)[0].Key, make([]byte, batchBytes)})
		f.runner.o.DiskLow = func() bool {
			fetched, err := os.Stat(filepath.Join(f.folders()[0], "fetched"))
			return err == nil && fetched.Size() > batchBytes/2
		}
		status := f.run(setting.LoadStaging)
		require.Contains(t, status.Error, errDiskLow.Error())
		require.False(t, status.Fatal)
		require.Zero(t, f.reads.Load())
	})
}

// A follower may hear that a load is over, or that the next has begun, before it has applied the entry.
func TestOnlyTheLogRemovesStagedFiles(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.follows.Store(true)
		f.run(setting.LoadStaging)
		f.run(setting.LoadSucceeded)
		f.load.ID++
		f.run(setting.LoadStaging)
		f.run(setting.LoadCancelled)
		require.Len(t, f.folders(), 2)
		f.follows.Store(false)
		f.run(setting.LoadCancelled)
		require.Empty(t, f.folders())
		require.Zero(t, f.rows(engine.IterOptions{}).Len())
	})
}

func TestDamagedFiles(t *testing.T) {
	skip.IfShort(t)
	good := rowsOf(1)
	for want, damage := range map[string]func(*fixture){
		"size or checksum":             func(f *fixture) { f.write("1/1.sst", "[]") },
		"no such object":               func(f *fixture) { f.write("1/bulk_load_metadata", `{"files":[{"name":"2.sst"}]}`) },
		"not belong to this partition": func(f *fixture) { f.partition(1, rowsOf(2)...) },
		`"\xff" is malformed`:          func(f *fixture) { f.partition(0, row{[]byte{0xff}, good[0].Value}) },
		"out of order":                 func(f *fixture) { f.partition(1, good[1], good[0]) },
		"value of 1 bytes":             func(f *fixture) { f.partition(1, row{good[0].Key, []byte{0}}) },
		setting.MaxValueSize: func(f *fixture) {
			f.partition(1,
				row{good[0].Key, []byte(strings.Repeat("x", batchBytes+13))})
		},
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			damage(f)
			status := f.run(setting.LoadStaging)
			require.Contains(t, status.Error, want)
			require.True(t, status.Fatal, want)
			require.Empty(t, f.folders())
		})
	}
}
