package bulkload

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
)

func TestOnlyWhatMayHealIsTriedAgain(t *testing.T) {
	for failure, want := range map[error][]float64{errAway: {0, 1, 3, 7, 15, 31, 61, 91}, engine.ErrCorruption: {0}} {
		withFixture(t, func(t *testing.T, f *fixture) {
			began := time.Now()
			var seconds []float64
			f.runner.o.ReadTable = func(string, func(k, v []byte) error) error {
				seconds = append(seconds, time.Since(began).Seconds())
				return failure
			}
			f.run(setting.LoadStaging)
			require.Regexp(t, "1.sst of partition 0: "+failure.Error(), f.run(setting.LoadStaging).Error)
			require.Equal(t, want, seconds)
		})
	}
}

func TestReplicasTakeTurnsAndCloseLeavesNothingHalfStaged(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.runner.o.Jobs.SetLimit(jobs.Stage, 2)
		f.runner.o.ReadTable = func(path string, visit func(k, v []byte) error) error {
			f.reads.Add(1)
			time.Sleep(time.Hour)
			return readJSON(path, visit)
		}
		f.load.State = setting.LoadStaging
		var targets []Target
		for group := range int64(5) {
			targets = append(targets, Target{Group: group, Load: f.load, MaxValueSize: batchBytes, Shard: f})
		}
		f.runner.Tick(targets)
		synctest.Wait()
		require.Len(t, f.folders(), 2)
		require.Len(t, f.runner.Status(), 5, "those that wait are reported too")
		f.runner.o.Jobs.Close()
		require.EqualValues(t, 2, f.reads.Load())
		require.Empty(t, f.folders())
	})
}

// The replicas that an order names may have lost their files by the time a job is free.
func TestOrderIsNeitherKeptNorTakenFromAnotherGroup(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		staged := f.run(setting.LoadIngesting).Staged
		f.runner.Order(map[int64]ops.LoadOrder{7: {Staged: staged}})
		require.False(t, f.run(setting.LoadIngesting).Ingested)

		f.full.Store(true)
		require.NoError(t, os.RemoveAll(f.folders()[0]))
		f.run(setting.LoadIngesting)
		f.full.Store(false)
		require.False(t, f.order(staged), "it came while the job was held up")
		require.True(t, f.order(staged))
	})
}
