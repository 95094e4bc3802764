package apply

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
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

func TestClientCannotStretchTheDeadlineOfALock(t *testing.T) {
	r, greedy := newReplica(t), inTxn(1, kv.TxnWrite)
	greedy.Seconds = math.MaxUint32
	for _, sec := range []uint32{now, now + 60} {
		require.Equal(t, bins.OK, r.at(sec, greedy)[0].Operated.Code)
		stored, _, err := r.engine.Get(LockRow.Key(greedy.Key), nil)
		require.NoError(t, err)
		l, err := txn.DecodeLock(stored[record.HeaderLen:])
		require.NoError(t, err)
		require.EqualValues(t, now+txn.MaxTimeoutSec, l.Deadline)
	}
}

// A reader that found no record must notice that a transaction has created and deleted it since.
func TestOnlyCommittedDeletesChangeTheVersionOfAbsence(t *testing.T) {
	r, probe, removal := newReplica(t), inTxn(1, kv.TxnWrite), inTxn(2, kv.TxnWrite)
	probe.Write.Mode = kv.MustExist
	removal.Write.Mode, removal.Write.Ops = kv.RemoveRecord, nil
	first := r.do(probe).Seen

	r.at(now, plainAdd(), removal, inTxn(2, kv.TxnRollBack), &removal.Write)
	require.Equal(t, first, r.do(probe).Seen)
	r.at(now, plainAdd(), removal, inTxn(2, kv.TxnRollForward))
	require.NotEqual(t, first, r.do(probe).Seen)
}

func TestRecordThatVanishedSinceItWasReadCannotBeLocked(t *testing.T) {
	for name, vanish := range map[string]func(*replica){
		"expired":   func(r *replica) { r.run(other(command.KindNoop, now+2, nil)) },
		"truncated": func(r *replica) { r.do(&kv.Drop{Slots: key.AllSlots}) },
		"deleted":   func(r *replica) { r.do(&kv.Operate{Key: []byte(account), Set: []byte("few"), Mode: kv.RemoveRecord}) },
	} {
		r, brief, write := newReplica(t), plainAdd(), inTxn(1, kv.TxnWrite)
		brief.TTL = 2
		write.Seen = txn.Present(r.do(brief).Version)
		vanish(r)
		require.Equal(t, txn.VersionMismatch, r.do(write).Operated.Code, name)
		r.answers(bins.OK, plainAdd())
	}
}

func TestMonitorKeepsItsDigestsUntilItIsClosed(t *testing.T) {
	r, a, b := newReplica(t), strings.Repeat("a", kv.DigestLen), strings.Repeat("b", kv.DigestLen)
	step := func(do kv.TxnAction, digests string) kv.Write {
		return &kv.TxnStep{Do: do, Key: []byte(account), ID: 7, Seconds: 30, Digests: []byte(digests)}
	}
	for i, s := range []kv.Write{step(kv.TxnOpen, b), step(kv.TxnExtend, a), step(kv.TxnCommit, "")} {
		require.Equal(t, &kv.Operated{Expire: now + 30}, r.at(now+uint32(i), s)[0].Operated)
	}
	stored, _, err := r.engine.Get(MonitorRow.Key([]byte(account)), nil)
	require.NoError(t, err)
	m, err := txn.DecodeMonitor(stored[record.HeaderLen:])
	require.NoError(t, err)
	require.Equal(t, txn.Monitor{Deadline: now + 30, State: txn.StateCommitted, ID: 7, Digests: []byte(a + b)}, m)

	r.do(step(kv.TxnClose, ""))
	require.Len(t, r.dump(), 1, "only the shard's state is left")
}
