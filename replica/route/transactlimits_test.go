package route_test

import (
	"bytes"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func (b bank) pipeline(parts ...kv.Part) (kv.Verdict, error) {
	client := b.client()
	client.NoWait = true
	return b.Router.Transact(b.context(), client, &kv.Transaction{Parts: parts, Pipeline: true})
}

func (b bank) fill(hashKey string, records int) {
	w := &kv.Mutate{HashKey: []byte(hashKey)}
	for i := range records {
		w.Mutations = append(w.Mutations, kv.Mutation{Kind: kv.KindPut, SortKey: []byte(strconv.Itoa(i))})
	}
	b.Must(b.t, gatetest.WriteCall("", load.MultiPut, w))
}

func (b bank) records(hashKey string) int {
	return len(b.Must(b.t, gatetest.QueryCall("", &kv.Range{Span: kv.ObjectSpan([]byte(hashKey), nil), Want: kv.Want{MaxRows: 10}})).Rows)
}

func TestAPipelineDoesNotQueueForLocks(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	keys := []string{keyIn(0, "x"), keyIn(1, "y"), keyIn(3, "z")}
	parts := []kv.Part{adding(keys[0], 1), adding(keys[1], 1), adding(keys[2], 1)}
	for _, locked := range keys {
		b.step(&kv.KeyStep{Do: kv.KeyLock, ID: 7, HoldSec: forever, Parts: []kv.Part{doing(locked)}})
		_, err := b.pipeline(parts...)
		require.ErrorIs(t, err, kv.ErrContended)
		b.step(&kv.KeyStep{Do: kv.KeyRollBack, ID: 7, Parts: []kv.Part{doing(locked)}})
		b.awaitUnlocked()
	}
	v, err := b.pipeline(parts...)
	require.NoError(t, err)
	require.Equal(t, kv.OK, v.Status)
	require.Equal(t, []string{"1", "1", "1"}, []string{b.get(keys[0]), b.get(keys[1]), b.get(keys[2])})
}

func TestAPipelineDoesNotRewriteALargeHash(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	hash, other := keyIn(0, "hash"), keyIn(3, "other")
	b.fill(hash, 1000)
	parts := []kv.Part{adding(other, 1), {HashKey: []byte(hash), Ops: object.AppendOp(nil, object.Expire, object.Timed, 3600_000)}}
	v, err := b.pipeline(parts...)
	require.NoError(t, err)
	require.Equal(t, kv.Verdict{Status: kv.Invalid, Part: 1, Fault: object.TooMuch}, v)
	require.Equal(t, kv.OK, b.run("", parts...).Status)
	require.Equal(t, "1", b.get(other))
}

func TestManyHashesAreDeletedInOneStep(t *testing.T) {
	skip.IfShort(t)
	b := newBank(t, gatetest.Options{})
	var parts []kv.Part
	for i := range 70 { // whose records are more than the changes that a step may have
		hashKey := keyIn(0, fmt.Sprint(i, "-"))
		b.fill(hashKey, 2000)
		parts = append(parts, kv.Part{HashKey: []byte(hashKey), Ops: object.AppendOp(nil, object.Delete, 0, 0)})
	}
	require.Equal(t, kv.OK, b.run("", append(parts, adding(keyIn(3, "other"), 1))...).Status)
	for _, p := range parts {
		require.Zero(t, b.records(string(p.HashKey)))
	}
}

func TestTheLargestTransactionsAreForwarded(t *testing.T) {
	skip.IfShort(t)
	leader := newBank(t, gatetest.Options{})
	b := bank{Node: gatetest.Start(t, gatetest.Options{Shards: bankShards, Follows: true, Peers: gatetest.NewLinks(t)}), t: t}
	b.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
	value := bytes.Repeat([]byte("v"), 1000_000)
	var puts, gets []kv.Part
	for i := range 17 {
		hashKey := keyIn(i/16*3, fmt.Sprint(i, "-"))
		puts, gets = append(puts, doing(hashKey, kv.Mutation{Kind: kv.KindPut, Value: value})), append(gets, getting(hashKey))
	}
	for i := 0; i < len(puts); i += 4 {
		require.Equal(t, kv.OK, b.run("", puts[i:min(i+4, len(puts))]...).Status)
	}
	_, err := b.try("", puts[:5]...)
	require.ErrorIs(t, err, kv.ErrTooLarge)
	_, err = b.try("", doing(keyIn(0, "long"), kv.Mutation{Kind: kv.KindPut, Value: append(value, value...)}), gets[16])
	require.ErrorIs(t, err, kv.ErrTooLarge, "the table's limit on values")

	results := b.run("", gets[1:]...).Results
	require.Len(t, results, 16)
	for _, r := range results {
		require.True(t, bytes.Equal(value, r.Got[0].Value))
	}
	require.Equal(t, object.TooMuch, b.run("", gets...).Fault)
}

func TestAThrottleCountsHashKeys(t *testing.T) {
	b := newBank(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling": "1*reject*0"}})
	var parts []kv.Part
	for i := range kv.MaxTransactionKeys {
		parts = append(parts, adding(keyIn(2, fmt.Sprint(i, "-")), 1))
	}
	b.run("", parts...)
	counted := b.Host.Route(gatetest.Table).At(parts[0].Slot())
	require.EqualValues(t, len(parts), counted.Load.Totals().Requests[load.Txn])
	b.Set("replica.write_throttling", "1*delay*0")
	b.run("", parts...)
	_, err := b.try("", parts[0])
	require.ErrorIs(t, err, kv.ErrBusy, "its turn is 100 seconds away")
}

func TestLeadersFinishABatchThatItsCoordinatorLeaves(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{}, func(t *testing.T, n *gatetest.Node) {
		b, commit := bank{Node: n, t: t}, &kv.KeyStep{Do: kv.KeyCommit, ID: 1}
		for step, id := range []uint64{1, 1, 2, 2} {
			lock := &kv.KeyStep{Do: kv.KeyLock, ID: id, HoldSec: 8}
			for i := range kv.MaxStepKeys {
				lock.Parts = append(lock.Parts, adding(fmt.Sprint(step, "-", i), 1))
				if id == commit.ID {
					commit.Locked = append(commit.Locked, lock.Parts[i].HashKey)
				}
			}
			require.Equal(t, kv.OK, b.step(lock))
		}
		require.Equal(t, kv.OK, b.step(commit))
		b.awaitUnlocked()
		require.Equal(t, []string{"1", "1", "", ""}, []string{b.get("0-0"), b.get("1-1023"), b.get("2-0"), b.get("3-1023")})
	})
}
