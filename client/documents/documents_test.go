package documents_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/documents"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// open gives a table whose primary key is "id", and what its server is sent.
func open(t *testing.T) (*documents.Table, chan kv.Txn, chan kv.WipeRule) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("users", 2)
	c, err := client.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	_, err = documents.Open(t.Context(), c, "users")
	require.ErrorContains(t, err, "envs set ikv.primary_key")
	require.NoError(t, admin.New(c).SetEnvs(t.Context(), "users", map[string]string{setting.PrimaryKey: "id"}))
	table, err := documents.Open(t.Context(), c, "users")
	require.NoError(t, err)

	txns, wipes := make(chan kv.Txn, 8), make(chan kv.WipeRule, 8)
	cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q arion.TxnRequest
		assert.NoError(t, frame.Decode(args, &q))
		if w, err := new(kv.Decoder).Decode(q.Txn); assert.NoError(t, err) {
			txns <- *w.(*kv.Txn)
		}
		return &arion.TxnResponse{Held: true}
	}})
	cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q arion.WipeRequest
		assert.NoError(t, frame.Decode(args, &q))
		if rule, err := kv.DecodeWipeRule(q.Rule); assert.NoError(t, err) {
			wipes <- rule
		}
		return &arion.WipeResponse{EndSlot: key.SlotCount}
	}})
	return table, txns, wipes
}

func TestEachWriteIsOneStep(t *testing.T) {
	table, txns, _ := open(t)
	sent := func(kind kv.Kind) (all []string) {
		txn := <-txns
		for _, m := range txn.Then {
			require.Equal(t, kind, m.Kind)
			all = append(all, fmt.Sprintf("%s/%s=%s", txn.HashKey, m.SortKey, m.Value))
		}
		return all
	}
	d := documents.Document{"id": []byte("ada"), "city": []byte("Turin")}
	require.NoError(t, table.Upsert(t.Context(), d))
	require.ElementsMatch(t, []string{"ada/id=ada", "ada/city=Turin"}, sent(kv.KindPut))
	require.NoError(t, table.DeleteFields(t.Context(), d, "age", "job"))
	require.Equal(t, []string{"ada/age=", "ada/job="}, sent(kv.KindRemove))
	require.NoError(t, table.Delete(t.Context(), d))
	require.Equal(t, []string{"ada/="}, sent(kv.KindRemoveRange))
}

func TestNothingNamedIsNothingDone(t *testing.T) {
	table, txns, wipes := open(t)
	ctx, keyless := t.Context(), documents.Document{"city": []byte("Turin")}
	for _, err := range []error{table.Upsert(ctx, keyless), table.Delete(ctx, keyless), table.DeleteFields(ctx, keyless, "city")} {
		require.ErrorContains(t, err, `missing the primary key field "id"`)
	}
	require.ErrorContains(t, table.Upsert(ctx, documents.Document{"id": {1}, "": {1}}), "no name")
	require.NoError(t, table.DeleteFields(ctx, documents.Document{"id": {1}}))
	require.ErrorIs(t, table.DropFields(ctx, ""), client.ErrInvalidArgument)
	require.ErrorIs(t, table.DropPrefixes(ctx, ""), client.ErrInvalidArgument)
	require.Zero(t, len(txns)+len(wipes))
}

func TestOnlyDropAllTakesThePrimaryKey(t *testing.T) {
	table, _, wipes := open(t)
	left := func() []string {
		rule := <-wipes
		return slices.DeleteFunc([]string{"id", "idea", "ideal", "job"}, func(name string) bool { return rule.Matches([]byte(name), 1) })
	}
	require.NoError(t, table.DropFields(t.Context(), "id", "idea"))
	require.Equal(t, []string{"id", "ideal", "job"}, left())
	require.NoError(t, table.DropPrefixes(t.Context(), "i"))
	require.Equal(t, []string{"id", "job"}, left())
	require.NoError(t, table.DropLikeIKV(t.Context(), []string{"", "job"}, nil))
	require.Equal(t, []string{"id", "idea", "ideal"}, left())
	require.NoError(t, table.DropLikeIKV(t.Context(), nil, []string{"j", ""}))
	require.Equal(t, []string{"id"}, left())
	require.NoError(t, table.DropAll(t.Context()))
	require.Empty(t, left())
}
