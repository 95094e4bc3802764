package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

const account = "\x80\x00a digest of 20 bytes"

func plainAdd() *kv.Operate {
	return &kv.Operate{Key: []byte(account), Set: []byte("few"), Ops: []byte(addOne + readBin)}
}

// inTxn is a step on the account; a write adds 1.
func inTxn(id uint64, do kv.TxnAction) *kv.TxnStep {
	return &kv.TxnStep{Do: do, Key: []byte(account), ID: id, Seconds: now + 10, Write: *plainAdd()}
}

func (r *replica) answers(code uint8, w kv.Write) {
	r.t.Helper()
	require.Equal(r.t, code, r.do(w).Operated.Code)
}

func TestLocks(t *testing.T) {
	r := newReplica(t)
	outs := r.at(now, plainAdd(), inTxn(1, kv.TxnWrite), plainAdd(), inTxn(1, kv.TxnWrite))
	require.Equal(t, txn.Blocked, outs[2].Operated.Code)
	r.counted(t, outs[3], 3, 3)

	r.Applier = New(r.Identity, r.State()) // a restart
	r.answers(txn.Blocked, plainAdd())
	r.answers(bins.OK, inTxn(2, kv.TxnRollBack)) // of another: does nothing
	r.answers(txn.Blocked, inTxn(2, kv.TxnWrite))
	r.answers(txn.AlreadyLocked, inTxn(1, kv.TxnFirstWrite))

	outs = r.at(now, inTxn(1, kv.TxnRollForward), plainAdd(), inTxn(1, kv.TxnRollForward), inTxn(2, kv.TxnWrite), inTxn(2, kv.TxnRollBack), plainAdd())
	r.counted(t, outs[5], 5, 5)
	require.Zero(t, r.locks.n)
	require.Equal(t, txn.Expired, r.at(now+11, inTxn(3, kv.TxnWrite))[0].Operated.Code)
}

func TestRefusedWriteIsARead(t *testing.T) {
	r := newReplica(t)
	create, update := inTxn(1, kv.TxnWrite), inTxn(1, kv.TxnWrite)
	create.Write.Mode, update.Write.Mode = kv.MustNotExist, kv.MustExist
	update.Seen = r.do(update).Seen
	require.Equal(t, txn.Absent(0), update.Seen)

	outs := r.at(now, plainAdd(), create, plainAdd())
	require.EqualValues(t, txn.Unverifiable, outs[1].Seen)
	r.answers(txn.VersionMismatch, update)

	update.Seen = r.do(create).Seen
	require.Equal(t, txn.Present(outs[2].Version), update.Seen)
	r.counted(t, r.do(update), 3, 3)
}

func TestLockOutlivesRecord(t *testing.T) {
	r := newReplica(t)
	brief := plainAdd()
	brief.TTL = 2
	r.at(now, brief, inTxn(1, kv.TxnWrite))
	outs := r.at(now+500, plainAdd(), inTxn(1, kv.TxnRollForward), plainAdd())
	require.Equal(t, txn.Blocked, outs[0].Operated.Code)
	r.counted(t, outs[2], 3, 3)
}

func TestTruncationUnderLock(t *testing.T) {
	for set, want := range map[string]byte{"few": 1, "": 1, "other": 3} {
		r := newReplica(t)
		r.at(now, plainAdd(), inTxn(1, kv.TxnWrite), &kv.Drop{Slots: key.AllSlots, Set: []byte(set)})
		r.answers(txn.Blocked, plainAdd())
		r.do(inTxn(1, kv.TxnRollForward))
		r.counted(t, r.do(plainAdd()), want, uint16(want))
	}
}

func TestIndexAndFeedSeeOnlyCommits(t *testing.T) {
	r := newReplica(t)
	fed := func(w kv.Write) bool {
		_, found, err := r.engine.Get(ChangesKey(r.followed(now, w)[0].Version), nil)
		require.NoError(t, err)
		return found
	}
	r.at(now, &kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: bins.Index{Set: "few", Bin: "n", Type: bins.ParticleInteger}}, plainAdd())
	require.False(t, fed(inTxn(1, kv.TxnOpen)))
	require.False(t, fed(inTxn(1, kv.TxnWrite)))
	require.Equal(t, []string{"1 " + account[key.SlotLen:]}, entriesOf(t, r.engine))
	require.True(t, fed(inTxn(1, kv.TxnRollForward)))
	require.Equal(t, []string{"2 " + account[key.SlotLen:]}, entriesOf(t, r.engine))

	removal := inTxn(2, kv.TxnWrite)
	removal.Write.Mode, removal.Write.Ops = kv.RemoveRecord, nil
	require.False(t, fed(removal))
	require.True(t, fed(inTxn(2, kv.TxnRollForward)))
	require.Empty(t, entriesOf(t, r.engine))
}

func TestLockFollowsSplit(t *testing.T) {
	r := newReplica(t)
	r.do(inTxn(1, kv.TxnWrite))
	upper := key.Slots{From: key.SlotCount / 2, To: key.SlotCount}
	r.run(other(command.KindSplit, now, command.Split{At: upper.From, Attempt: 1}.AppendTo(nil)))
	require.True(t, r.do(inTxn(1, kv.TxnRollBack)).Foreign)
	for _, k := range [][]byte{LockRow.Key([]byte(account)), DeletedKey([]byte(account))} {
		require.True(t, engine.FilterForeign(k, r.State().Slots))
		require.False(t, engine.FilterForeign(k, upper))
	}
	r.Applier = New(r.Identity, r.State().Child(upper))
	r.answers(txn.Blocked, plainAdd())
}

func TestOnlyFinishedMonitorsExpire(t *testing.T) {
	r := newReplica(t)
	r.at(now, inTxn(1, kv.TxnOpen), inTxn(1, kv.TxnCommit))
	outs := r.at(now+2*txn.KeepDecisionSec, inTxn(1, kv.TxnRetire), inTxn(1, kv.TxnCommit))
	require.Equal(t, txn.Committed, outs[1].Operated.Code)
	require.Equal(t, txn.Expired, r.at(now+3*txn.KeepDecisionSec, inTxn(1, kv.TxnCommit))[0].Operated.Code)
}

func TestForgetTransactions(t *testing.T) {
	r := newReplica(t)
	r.at(now, inTxn(1, kv.TxnOpen), inTxn(1, kv.TxnWrite))
	var b engine.Batch
	ForgetTransactions(&b)
	require.NoError(t, r.engine.Apply(&b))
	r.answers(txn.Expired, inTxn(1, kv.TxnCommit))
	r.counted(t, r.do(plainAdd()), 1, 1)
}
