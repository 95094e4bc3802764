package gate_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func batchNode(t *testing.T, o gatetest.Options) *gatetest.Node {
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}

// batchCall returns a call that updates the records with the given hash keys, or deletes them if there are no actions.
func batchCall(t *testing.T, user, actions string, hashKeys ...string) *route.Call {
	filter, err := expr.ParseFilter("exists($value)")
	require.NoError(t, err)
	b := &kv.Batch{Filter: filter.Encoded()}
	if actions != "" {
		update, err := expr.ParseUpdate(actions)
		require.NoError(t, err)
		b.Update = update.Encoded()
	}
	for _, hashKey := range hashKeys {
		b.Keys = append(b.Keys, key.AppendStored(nil, []byte(hashKey), nil))
	}
	slices.SortFunc(b.Keys, bytes.Compare)
	return gatetest.WriteCall(user, load.Txn, b)
}

// futureWrite is a write of the next release level.
type futureWrite struct{ kv.Write }

func (futureWrite) ReleaseLevel() int32 { return release.Latest + 1 }

func TestWriteOfAHigherLevelIsRefused(t *testing.T) {
	n := batchNode(t, gatetest.Options{})
	c := batchCall(t, "root", "", "a")
	require.NoError(t, n.Gate.CheckReleaseLevel(c.Write))
	c.Write = futureWrite{c.Write}
	require.ErrorContains(t, n.Do(c).Err, "cluster finalize")
}

func TestABatchNeedsBothRightsOnEachKey(t *testing.T) {
	n := batchNode(t, gatetest.Options{})
	for _, hashKey := range []string{"a1", "a2", "b"} {
		n.Must(t, gatetest.PutCall("root", hashKey, "{}"))
	}
	for _, user := range []string{"ada", "bob", "dan"} {
		require.ErrorIs(t, n.Do(batchCall(t, user, "", "a1", "a2", "b")).Err, kv.ErrForbidden, user)
	}
	require.Equal(t, []byte{0, 0}, n.Must(t, batchCall(t, "ada", "n = 1", "a1", "a2")).Outcome.Results)
}

func TestABatchIsRejectedUnderALimitOnWritesUnlessItIsARetry(t *testing.T) {
	n := batchNode(t, gatetest.Options{Envs: map[string]string{"replica.read_throttling": "1000*reject*0"}})
	n.Must(t, batchCall(t, "root", "", "a", "b"))
	require.ErrorIs(t, n.Do(batchCall(t, "fay", "", "a", "b")).Err, kv.ErrTooLarge, "her quota")
	n.Set("replica.write_throttling", "1000*reject*0")
	require.ErrorIs(t, n.Do(batchCall(t, "root", "", "a", "b")).Err, kv.ErrTooLarge)
	retry := batchCall(t, "root", "", "a", "b")
	retry.ID = n.Router.NewID(time.Now())
	retry.ID.Retry = true
	require.Equal(t, []byte{1, 1}, n.Must(t, retry).Outcome.Results)
}

func TestOnlyABatchOfDeletesPassesAFullDisk(t *testing.T) {
	n := batchNode(t, gatetest.Options{DiskFull: true})
	require.ErrorIs(t, n.Do(batchCall(t, "root", "n = 1", "a")).Err, kv.ErrNoSpace)
	n.Must(t, batchCall(t, "root", "", "a"))
}

func TestABatchObeysTheLimitOnValues(t *testing.T) {
	n := batchNode(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "1KB"}})
	n.Must(t, gatetest.PutCall("root", "a", `{"s":"`+string(bytes.Repeat([]byte("v"), 990))+`"}`))
	results := n.Must(t, batchCall(t, "root", `longer = "than the limit allows it to be"`, "a")).Outcome.Results
	require.Equal(t, object.TooLarge, kv.BatchResult(results[0]).Fault())
}
