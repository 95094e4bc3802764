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
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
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

// fixture is a folder of four partitions, and the shard that it is loaded into.
type fixture struct {
	t         *testing.T
	dir       string
	runner    *Runner
	slots     key.Slots
	congested atomic.Bool

	mu      sync.Mutex
	at      apply.BulkLoad
	puts    map[string]int
	loseOne uint64 // a step of this position is lost, 0 = none
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		log := logrus.New()
		log.SetOutput(io.Discard)
		f := &fixture{t: t, dir: t.TempDir(), slots: key.AllSlots, puts: map[string]int{}}
		f.runner = New(Options{Dir: t.TempDir(), Open: store.Options{Dir: f.dir}.Open, ReadTable: readJSON, DiskFull: func() bool { return false }, Log: logrus.NewEntry(log)})
		defer f.runner.Close()
		f.write("bulk_load_info", `{"partition_count":4}`)
		for p := range uint64(4) {
			f.partition(p, rowsOf(p)...)
		}
		test(t, f)
		left, _ := os.ReadDir(f.runner.o.Dir)
		require.Empty(t, left)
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

// run leads the shard for some seconds of synctest, while load 5 has a state.
func (f *fixture) run(state setting.LoadState) []ops.ShardLoad {
	f.runner.Tick([]Target{{Load: setting.BulkLoad{ID: 5, State: state, URL: "file:.", DataVersion: 1}, MaxValueSize: 100, Shard: f}})
	time.Sleep(5 * retryPause)
	synctest.Wait()
	return f.runner.Status()
}

func (f *fixture) Congested() bool  { return f.congested.Load() }
func (f *fixture) Slots() key.Slots { return f.slots }

func (f *fixture) BulkLoad() apply.BulkLoad {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at
}

func (f *fixture) ProposeLoad(step command.Load, done func(error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.loseOne != 0 && step.Position == f.loseOne {
		f.loseOne = 0
		done(kv.ErrTimeout)
		return
	}
	f.at = apply.BulkLoad{ID: step.ID, Position: max(f.at.Position, step.Position)}
	for c := step.Cursor(); c.Next(); {
		f.puts[string(c.Value)]++
	}
	_, err := command.Decode(step.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindLoad})))
	done(err)
}

func TestCheckThenLoad(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		require.True(t, f.run(setting.LoadChecking)[0].Done)
		require.True(t, f.BulkLoad().Running())
		require.Empty(t, f.puts)
		f.congested.Store(true)
		require.False(t, f.run(setting.LoadLoading)[0].Done)
		require.Zero(t, f.BulkLoad().Position)
		f.congested.Store(false)
		require.True(t, f.run(setting.LoadLoading)[0].Done)
		require.Len(t, f.puts, 4*perPartition)
		require.Empty(t, f.run(setting.LoadSucceeded))
	})
}

func TestGoesOnAfterLostStep(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.loseOne = uint64(key.PartitionSlots(3, 4).From) << 32
		require.True(t, f.run(setting.LoadLoading)[0].Done)
		require.Zero(t, f.loseOne)
		require.Len(t, f.puts, 4*perPartition)
		require.Equal(t, 1, f.puts[string(rowsOf(0)[0].Value[12:])], "the first file is not loaded again")
	})
}

func TestShardsSmallerThanPartitions(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for i := range int32(8) {
			f.runner.Tick(nil)
			f.slots, f.at = key.PartitionSlots(i, 8), apply.BulkLoad{}
			require.True(t, f.run(setting.LoadLoading)[0].Done)
		}
		require.Len(t, f.puts, 4*perPartition)
		for value, n := range f.puts {
			require.Equal(t, 1, n, value)
		}
	})
}

func TestDamagedFiles(t *testing.T) {
	good := rowsOf(1)
	for want, damage := range map[string]func(*fixture){
		"other content":         func(f *fixture) { f.write("1/1.sst", "[]") },
		"no such object":        func(f *fixture) { f.write("1/bulk_load_metadata", `{"files":[{"name":"2.sst"}]}`) },
		"not of this partition": func(f *fixture) { f.partition(1, rowsOf(2)...) },
		`key "\xff"`:            func(f *fixture) { f.partition(0, row{[]byte{0xff}, good[0].Value}) },
		"out of order":          func(f *fixture) { f.partition(1, good[1], good[0]) },
		"value of 1 bytes":      func(f *fixture) { f.partition(1, row{good[0].Key, []byte{0}}) },
		setting.MaxValueSize:    func(f *fixture) { f.partition(1, row{good[0].Key, []byte(strings.Repeat("x", 200))}) },
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			damage(f)
			status := f.run(setting.LoadChecking)[0]
			require.Contains(t, status.Error, want)
			require.True(t, status.Fatal, want)
			f.run(setting.LoadFailed)
			require.False(t, f.BulkLoad().Running())
		})
	}
}

func TestOldSettingsLeaveNewerLoadAlone(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.at.ID = 6
		f.run(setting.LoadCancelled)
		require.Equal(t, apply.BulkLoad{ID: 6}, f.BulkLoad())
	})
}

func TestSorter(t *testing.T) {
	var s sorter
	s.reset()
	for _, k := range []string{"02a", "01b", "02c", "00d", "01e"} {
		s.add([]byte(k), nil, 0)
	}
	got := ""
	for records := range s.steps(20) {
		for c := (command.Load{Records: records}).Cursor(); c.Next(); {
			got += string(c.Key) + " "
		}
		got += "| "
	}
	require.Equal(t, "00d 01b | 01e 02a | 02c | ", got)
}
