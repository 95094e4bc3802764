package route_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func randomOp(random *rand.Rand) []byte {
	name := func() []byte { return strconv.AppendInt(nil, random.Int64N(12), 10) }
	switch dice := random.IntN(40); {
	case dice == 0:
		return object.AppendOp(nil, object.SetString, 0, 0, name())
	case dice < 4:
		return object.AppendOp(nil, object.Delete, 0, 0)
	case dice < 6:
		return object.AppendOp(nil, object.Expire, object.Timed, 3_600_000*random.Int64N(3))
	case dice < 8: // fails, and so must not be rehearsed
		return object.AppendOp(nil, object.SetFields, 0, 0, name(), make([]byte, 1<<20+1))
	case dice < 11:
		return object.AppendOp(nil, object.AddInteger, object.OfField, 1, name())
	case dice < 17:
		return object.AppendOp(nil, object.TakeFields, object.Remove, 0, name(), name())
	case dice < 20:
		return object.AppendOp(nil, object.CountFields, 0, 0)
	case dice < 26:
		return object.AppendOp(nil, object.ScanFields, 0, object.LargeFields+1, name())
	}
	return object.AppendOp(nil, object.SetFields, 0, 0, name(), name(), name(), name())
}

// Two hash keys get the same operations. Where the one that is called large has no field, apply takes over.
func TestRehearsedWalksGiveTheResultsOfApply(t *testing.T) {
	skip.IfShort(t)
	b, random := newBank(t, gatetest.Options{}), rand.New(rand.NewPCG(1, 2))
	plain, large := []byte(keyIn(0, "plain")), []byte(keyIn(2, "large"))
	for round := range 60 {
		ops := slices.Concat(randomOp(random), randomOp(random), randomOp(random), randomOp(random), object.AppendOp(nil, object.AllFields, 0, 0))
		want := b.run("", kv.Part{HashKey: plain, Ops: ops})
		part := kv.Part{HashKey: large, Ops: ops, Large: true}
		var got kv.Verdict
		var err error
		if round%2 == 0 {
			got, err = b.try("", part)
		} else {
			got, err = b.Router.TransactLocked(b.context(), b.client(), [][]byte{plain, large}, func() ([]kv.Part, error) { return []kv.Part{part}, nil })
		}
		require.NoError(t, err)
		require.Equal(t, kv.OK, got.Status)
		require.Equal(t, want.Results, got.Results, "round %d", round)
	}
	b.awaitUnlocked()
}

func TestARehearsedGuardThatFailsChangesNothing(t *testing.T) {
	b := newBank(t, gatetest.Options{})
	large, counter := []byte(keyIn(1, "large")), keyIn(3, "counter")
	b.run("", kv.Part{HashKey: large, Ops: object.AppendOp(nil, object.SetFields, 0, 0, []byte("a"), nil)})
	v := b.run("", adding(counter, 1), kv.Part{HashKey: large, Ops: object.AppendOp(nil, object.Guard, 0, object.EmptyFingerprint), Large: true})
	require.Equal(t, kv.Verdict{Status: kv.Unmet, Part: 1}, v)
	b.awaitUnlocked()
	require.Empty(t, b.get(counter))
}
