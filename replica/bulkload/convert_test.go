package bulkload

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// files replaces the files of a partition.
func (f *fixture) files(p int, files ...[]row) {
	var listed []string
	for i, rows := range files {
		b, err := json.Marshal(rows)
		require.NoError(f.t, err)
		f.write(fmt.Sprintf("%d/%d.sst", p, i), string(b))
		listed = append(listed, fmt.Sprintf(`{"name":"%d.sst","size":%d,"md5":"%x"}`, i, len(b), md5.Sum(b)))
	}
	f.write(fmt.Sprint(p, "/bulk_load_metadata"), `{"files":[`+strings.Join(listed, ",")+`]}`)
}

func TestOverlappingFilesAgainstAMap(t *testing.T) {
	for version, header := range [][]byte{make([]byte, 4), make([]byte, 12), {0x82, 12: 0}} {
		withFixture(t, func(t *testing.T, f *fixture) {
			r, want := rand.New(rand.NewPCG(uint64(version), 0)), map[string]string{}
			for p := range 4 {
				files := make([][]row, (p+version)%4)
				for _, candidate := range rowsOf(uint64(p)) {
					for i := range files {
						if r.IntN(2) == 0 {
							value := strings.Repeat("v", i)
							files[i] = append(files[i], row{candidate.Key, slices.Concat(header, []byte(value))})
							want[string(candidate.Key)] = value // the last file wins
						}
					}
				}
				f.files(p, files...)
			}
			f.load.DataVersion = version
			f.loadAll()
			got, stored := map[string]string{}, f.rows(engine.IterOptions{})
			for i := range stored.Len() {
				got[string(stored.Key(i)[key.SlotLen:])] = string(stored.Value(i)[record.HeaderLen:])
			}
			require.Equal(t, want, got, "data version %d", version)
		})
	}
}

// failing is a replica on which one step of a conversion fails, after so many others.
type failing struct {
	*fixture
	store.Store
	left, open int
}

var errAway = errors.New("away")

func (f *failing) step() error {
	if f.left--; f.left == -1 {
		return errAway
	}
	return nil
}

func (f *failing) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := f.step(); err != nil {
		return nil, err
	}
	return f.Store.Get(ctx, name)
}

func (f *failing) NewTable(path string) (engine.TableWriter, error) {
	if err := f.step(); err != nil {
		return nil, err
	}
	f.open++
	w, err := f.fixture.NewTable(path)
	return failingTable{w, f}, err
}

type failingTable struct {
	w engine.TableWriter
	f *failing
}

func (t failingTable) Append(b *engine.Batch) error { return cmp.Or(t.w.Append(b), t.f.step()) }
func (t failingTable) Finish() error                { return cmp.Or(t.w.Finish(), t.f.step()) }
func (t failingTable) Close()                       { t.f.open-- }

// Each download, each look at the disk and each write of a table is a step.
func TestConversionMayFailAtEachStep(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.files(0, rowsOf(0)[:2], rowsOf(0)[1:3])
		at, err := f.runner.o.Open(f.load.URL)
		require.NoError(t, err)
		s := &failing{fixture: f, Store: at}
		f.runner.o.Open = func(string) (store.Store, error) { return s, s.step() }
		f.runner.o.DiskLow = func() bool { return s.step() != nil }
		plan := apply.State{Slots: key.PartitionSlots(0, 4), ChangesFrom: 1}.PlanLoad(5)
		j := &job{task: task{Target{Load: f.load, MaxValueSize: 4, Shard: s}, plan}, runner: f.runner} // the values just fit
		for n := 0; ; n++ {
			s.left = n
			err := j.stage(t.Context())
			require.Zero(t, s.open, n)
			if s.left >= 0 {
				require.NoError(t, err)
				break
			}
			require.Error(t, err, n)
			require.False(t, fatal(err), "step %d: %v", n, err)
			require.Empty(t, f.folders(), n)
		}
		staged, err := f.Staging().Staged(plan)
		require.NoError(t, err)
		require.EqualValues(t, 3, staged.Records)
		require.Positive(t, j.status.Bytes)
		require.Equal(t, j.status.Bytes, j.status.DoneBytes, "failed attempts do not count")
		left, err := os.ReadDir(f.folders()[0])
		require.NoError(t, err)
		require.Len(t, left, 3, "two tables and the entry, and no scratch file")
	})
}

// Replicas that have staged different records must not ingest them under one entry.
func TestEveryPartOfARecordChangesTheSum(t *testing.T) {
	seen := map[uint32]string{}
	for name, change := range map[string]func(*fixture, *row){
		"nothing": func(*fixture, *row) {},
		"key":     func(_ *fixture, r *row) { r.Key = append(r.Key, 's') },
		"value":   func(_ *fixture, r *row) { r.Value[12]++ },
		"expiry":  func(_ *fixture, r *row) { r.Value[0]++ },
		"time":    func(f *fixture, _ *row) { f.load.StartMS++ },
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			r := rowsOf(0)[0]
			change(f, &r)
			f.partition(0, r)
			sum := f.run(setting.LoadStaging).Staged.Sum
			require.Empty(t, seen[sum], name)
			seen[sum] = name
		})
	}
}
