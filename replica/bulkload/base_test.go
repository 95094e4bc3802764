package bulkload

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

const fixtureBase = 1 << 48

func (f *fixture) AwaitsBase() bool { return f.awaitsBase.Load() }

func (f *fixture) PushClock(done func(error)) {
	st := f.LoadState()
	st.Base = fixtureBase
	f.state.Store(&st)
	f.awaitsBase.Store(false)
	done(nil)
}

func TestNewShardIsStagedOnceAboveItsBase(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.awaitsBase.Store(true)
		f.follows.Store(true)
		f.run(setting.LoadStaging)
		require.True(t, f.AwaitsBase(), "only the leader proposes")
		f.follows.Store(false)
		f.run(setting.LoadStaging)
		require.Zero(t, f.reads.Load())
		f.loadAll()
		require.EqualValues(t, 4, f.reads.Load())
		require.Greater(t, record.IndexOf(f.rows(engine.IterOptions{}).Value(0)), uint64(fixtureBase))
	})
}
