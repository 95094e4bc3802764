package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

func deleteAccount(durable bool) *kv.Operate {
	return &kv.Operate{Key: []byte(account), Set: []byte("few"), Mode: kv.RemoveRecord, Durable: durable}
}

// operateAt applies each write in an entry of its own, and returns the result of the last one.
func (r *replica) operateAt(sec uint32, writes ...kv.Write) (last *kv.Operated) {
	for _, w := range writes {
		last = r.run(entry(command.Header{Level: release.DurableDeletes.Level(), StampMS: stampAt(sec)}, w))[0].Operated
	}
	return last
}

func (r *replica) generationAfter(writes ...kv.Write) int {
	out := r.operateAt(now, writes...)
	require.Equal(r.t, bins.OK, out.Code)
	return int(out.Generation)
}

func TestADurableDeleteContinuesTheGeneration(t *testing.T) {
	r := newReplica(t)
	require.Equal(t, 3, r.generationAfter(plainAdd(), deleteAccount(true), plainAdd()))
	stale := plainAdd()
	stale.Mode, stale.Generation = kv.GenerationEqual, 1
	require.Equal(t, row.Generation, r.operateAt(now, stale).Code)
	require.Equal(t, 1, r.generationAfter(deleteAccount(false), plainAdd()), "a plain delete restarts it")

	lastBin := plainAdd()
	lastBin.Ops, lastBin.Durable = []byte("\x00\x00\x00\x05\x02\x00\x00\x01n"), true
	require.Equal(t, 3, r.generationAfter(lastBin, lastBin, deleteAccount(true), plainAdd()))

	highest := plainAdd()
	highest.Mode, highest.Generation = kv.SetGeneration, 65535
	require.Equal(t, 2, r.generationAfter(highest, deleteAccount(true), plainAdd()))

	truncate := &kv.Drop{Slots: key.AllSlots}
	require.Equal(t, 4, r.generationAfter(deleteAccount(true), truncate, plainAdd()))
	require.Equal(t, 1, r.generationAfter(truncate, lastBin, plainAdd()), "there was no record to delete")
}

func TestAKeptGenerationBelongsToItsSlotAndSurvivesARestart(t *testing.T) {
	r := newReplica(t)
	r.operateAt(now, plainAdd(), deleteAccount(true))
	var rows []string
	lower, upper := generationRow.Bounds(key.AllSlots)
	r.eachRow(lower, upper, func(k []byte, h record.Header, value []byte) {
		rows = append(rows, string(k)+string(value))
		require.EqualValues(t, now+86_400, h.Expire)
		require.True(t, engine.FilterForeign(k, key.Slots{To: key.SlotCount / 2}))
		require.False(t, engine.FilterForeign(k, key.Slots{From: key.SlotCount / 2, To: key.SlotCount}))
	})
	require.Equal(t, []string{"\xff\xff\xff\xffwg" + account + "\x00\x02"}, rows)
	r.restart()
	require.Equal(t, 3, r.generationAfter(plainAdd()))
}

func (r *replica) dropExpiredGeneration() {
	k := generationRow.Key([]byte(account))
	stored, _, err := r.engine.Get(k, nil)
	require.NoError(r.t, err)
	var b engine.Batch
	if engine.FilterDrop(k, stored, r.State().PurgeSec()) {
		b.Delete(k)
	}
	require.NoError(r.t, r.engine.Apply(&b))
}

func TestAKeptGenerationExpiresWithOrWithoutACompaction(t *testing.T) {
	for age, want := range map[uint32]uint16{keepGenerationSec - 1: 3, keepGenerationSec: 1, keepGenerationSec + 9: 1} {
		for _, compacts := range []bool{false, true} {
			r := newReplica(t)
			r.operateAt(now, plainAdd(), deleteAccount(true))
			r.run(other(command.KindNoop, now+age, nil))
			if compacts {
				r.dropExpiredGeneration()
				r.restart()
			}
			require.Equal(t, want, r.operateAt(now+age, plainAdd()).Generation)
		}
	}
}

// A backup can bring the row to a cluster whose other servers ignore it.
func TestEarlierLevelsIgnoreAKeptGeneration(t *testing.T) {
	r := newReplica(t)
	r.operateAt(now, plainAdd(), deleteAccount(true))
	h := command.Header{Level: release.DurableDeletes.Level() - 1, StampMS: stampAt(now)}
	require.EqualValues(t, 1, r.run(entry(h, plainAdd()))[0].Operated.Generation)
}

func TestTheDeletesOfATransactionAreDurable(t *testing.T) {
	r := newReplica(t)
	remove, add := inTxn(1, kv.TxnWrite), inTxn(1, kv.TxnWrite)
	remove.Write = *deleteAccount(false)
	commit, abort := inTxn(1, kv.TxnRollForward), inTxn(1, kv.TxnRollBack)
	require.Equal(t, 2, r.generationAfter(plainAdd(), remove, abort, plainAdd()))
	require.Equal(t, 4, r.generationAfter(remove, commit, plainAdd()))
	require.Equal(t, 7, r.generationAfter(remove, add, commit, plainAdd()), "deleted and created under one lock")
	require.Equal(t, 9, r.generationAfter(remove, commit, add, abort, add))
	require.Equal(t, 1, r.generationAfter(commit, deleteAccount(false), plainAdd()))
}
