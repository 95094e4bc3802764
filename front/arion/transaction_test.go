package arion

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/test/gatetest"
)

func (p peer) transact(encoded []byte) *arion.TransactResponse {
	return ask(p, frame.RPCArionTransact, &arion.TransactRequest{Table: gatetest.TableName, Transaction: encoded}, arion.NewTransactResponse())
}

func (p peer) verdictOf(r *arion.TransactResponse) kv.Verdict {
	require.Equal(p.t, code.OK, r.Err.Code(), r.Hint)
	v, err := kv.DecodeVerdict(r.Verdict)
	require.NoError(p.t, err)
	return v
}

func counting(id string, hashKeys ...string) *kv.Transaction {
	t := &kv.Transaction{ID: id}
	for _, k := range hashKeys {
		t.Parts = append(t.Parts, kv.Part{HashKey: []byte(k), Do: []kv.Mutation{{Kind: kv.KindAdd, Delta: 1}}})
	}
	return t
}

func TestTransactionRunsInTheCallersName(t *testing.T) {
	root, ada := connect(t, gatetest.Options{Shards: 4})
	outcome := func(p peer, id string) kv.Status {
		return p.verdictOf(ask(p, frame.RPCArionOutcome, &arion.OutcomeRequest{Table: gatetest.TableName, ID: []byte(id)}, arion.NewTransactResponse())).Status
	}
	require.Equal(t, code.ACLDeny, ada.transact(counting("", "a1", "b").AppendTo(nil)).Err.Code())
	require.Equal(t, kv.OK, ada.verdictOf(ada.transact(counting("id", "a1", "a2").AppendTo(nil))).Status)
	require.Equal(t, kv.OK, outcome(ada, "id"))
	require.Equal(t, kv.Late, outcome(root, "id"), "ids belong to their user")
	v := root.verdictOf(root.transact(counting("", "a1", "b").AppendTo(nil)))
	require.Equal(t, "2 1", string(v.Results[0].Got[0].Value)+" "+string(v.Results[1].Got[0].Value))
}

func TestClientsUseObjectOperationsOnlyWithoutValues(t *testing.T) {
	root, _ := connect(t, gatetest.Options{})
	run := func(ops []byte) code.Code {
		sent := kv.Transaction{Parts: []kv.Part{{HashKey: []byte("h"), Ops: ops}}}
		return root.transact(sent.AppendTo(nil)).Err.Code()
	}
	require.Equal(t, code.OK, run(object.AppendOp(nil, object.ExpiryOf, 0, 0)))
	require.Equal(t, code.OK, run(object.AppendOp(nil, object.Expire, object.Timed, 1000)))
	for _, ops := range [][]byte{
		object.AppendOp(nil, object.GetString, 0, 0), object.AppendOp(nil, object.CountFields, 0, 0),
		object.AppendOp(nil, object.SetString, 0, 0, []byte("v")), {0xff},
	} {
		require.Equal(t, code.InvalidParameters, run(ops))
	}
}

func TestMalformedTransactionIsRejectedWithItsCause(t *testing.T) {
	root, _ := connect(t, gatetest.Options{})
	blind, pipeline := counting("", "a"), counting("", "a")
	blind.Parts[0].Blind, pipeline.Pipeline = true, true
	for _, encoded := range [][]byte{{}, {0xff, 0xff, 1}, blind.AppendTo(nil), pipeline.AppendTo(nil), counting("", "a", "a").AppendTo(nil), counting("").AppendTo(nil)} {
		r := root.transact(encoded)
		require.Equal(t, code.InvalidParameters, r.Err.Code())
		require.NotEmpty(t, r.Hint)
	}
}
