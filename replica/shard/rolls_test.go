package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// stepOnKey submits a step of an attempt on the one hash key of these tests.
func (p *proposing) stepOnKey(id uint64, do kv.KeyAction) {
	p.Write(keyStepOf(id, do, "k"), func(kv.Outcome, error) {})
	synctest.Wait()
}

func (p *proposing) holder() uint64 {
	locks := p.WriteLocks(nil)
	require.Len(p.t, locks, 1)
	return locks[0].ID
}

// whileLocked runs a test after attempt 1 has got its lock by the first entry.
func whileLocked(t *testing.T, test func(*testing.T, *proposing)) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.stepOnKey(1, kv.KeyLock)
		p.pass(time.Millisecond)
		p.commit(0)
		test(t, p)
	})
}

func TestARollSharesItsEntryWithTheNextLock(t *testing.T) {
	whileLocked(t, func(t *testing.T, p *proposing) {
		for id := uint64(1); id < 4; id++ {
			p.stepOnKey(id, kv.KeyRollForward)
			p.stepOnKey(id+1, kv.KeyLock)
			p.commit(int(id))
			require.Equal(t, id+1, p.holder())
		}
		p.count("plain")
		require.Equal(t, []int{1, 2, 2, 2, 1}, p.sizes(), "a roll is no caller for which a later write waits")
	})
}

func TestARollLingersOnlyBrieflyAndForNobodyWhoWaits(t *testing.T) {
	for name, end := range map[string]func(*proposing){
		"time": func(p *proposing) { p.pass(1) },
		"read": func(p *proposing) { p.HurryRolls() },
	} {
		whileLocked(t, func(t *testing.T, p *proposing) {
			p.stepOnKey(1, kv.KeyRollForward)
			p.pass(maxLinger - 1)
			assert.Len(t, p.entries, 1, name)
			end(p)
			synctest.Wait()
			assert.Len(t, p.entries, 2, name)
		})
	}
	whileLocked(t, func(t *testing.T, p *proposing) {
		p.stepOnKey(2, kv.KeyLock)
		p.commit(1)
		p.stepOnKey(1, kv.KeyRollForward)
		assert.Len(t, p.entries, 3, "write")
	})
}

func TestAWriteBesideARollDoesNotOvertakeOneInFlight(t *testing.T) {
	whileLocked(t, func(t *testing.T, p *proposing) {
		p.proposer.roundTrip.Store(int64(2 * longWay)) // so that entries overlap
		p.stepOnKey(2, kv.KeyLock)
		p.stepOnKey(1, kv.KeyRollForward)
		p.stepOnKey(3, kv.KeyLock)
		require.Equal(t, []int{1, 1, 2}, p.sizes())
		p.commit(1)
		p.commit(2)
		p.commit(3)
		require.EqualValues(t, 2, p.holder())
	})
}

func TestRollsCountAsCallersOnlyAmongSeveral(t *testing.T) {
	require.Equal(t, 0, callersAmong(2, 2))
	require.Equal(t, 1, callersAmong(3, 2))
	require.Equal(t, 4, callersAmong(4, 2))
}
