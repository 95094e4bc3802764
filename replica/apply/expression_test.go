package apply

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

func patchOf(sortKey, actions string, maxValue uint32) kv.Mutation {
	u, err := expr.ParseUpdate(actions)
	if err != nil {
		panic(err)
	}
	return kv.Mutation{Kind: kv.KindPatch, SortKey: []byte(sortKey), Value: u.Encoded(), MaxValue: maxValue}
}

func ifMatch(sortKey, filter string) kv.Condition {
	f, err := expr.ParseFilter(filter)
	if err != nil {
		panic(err)
	}
	return kv.Condition{Test: kv.IfMatch, SortKey: []byte(sortKey), Operand: f.Encoded()}
}

// ofExpressions adds documents, filters and patches to ofTransactions.
func (h *history) ofExpressions() kv.Write {
	sortKey := oneOf(h, "a", "doc", "doc")
	conditions := oneOf(h, nil, []kv.Condition{ifMatch(sortKey, oneOf(h,
		`n > 1.5 or not exists($value)`, `n != 1 and $hash_key = "h"`, `contains(l, "é") or $value in (1, true)`,
		`begins_with(o.t, "x") or l[0] <= $value.n`, `$sort_key between "b" and "e"`,
		`l[*].b is null`, `l[*].b is not null`,
	))})
	do := []kv.Mutation{patchOf(sortKey, oneOf(h,
		`n += 1`, `n -= 0.25, o.t = "x\n"`, `append "é" to l`, `remove l[0], o`, `l[5] = {} remove n`, `n += 1e200`,
	), oneOf[uint32](h, 30, 100)), get(sortKey)}
	document := oneOf(h, `{}`, `{ "n" : 1.0, "l" : [0, "\u00e9"], "o" : null }`, `{"n":"1","l":1,"o":[]}`, `{"n":2,"n":1}`, `{"n":2`)
	document = oneOf(h, document, document, `{"l":[{"b":1},{}]}`, `{"l":[{"b":null}]}`, `{"l":[]}`)
	other := h.ofTransactions()
	if s, ok := other.(*kv.KeyStep); ok && len(s.Parts) > 0 {
		s.Parts[0] = kv.Part{HashKey: []byte("h"), If: h.withOwnCondition(conditions, sortKey), Do: do}
	}
	txn := &kv.Txn{HashKey: []byte("h"), If: conditions, Then: do, Else: oneOf(h, nil, do)}
	return oneOf[kv.Write](h, other, other, txn, txn, put("h", sortKey, document, h.expiry()))
}

// withOwnCondition may add a condition that is tested after the first mutation.
func (h *history) withOwnCondition(conditions []kv.Condition, sortKey string) []kv.Condition {
	absent := kv.Condition{Test: kv.IfVersion, SortKey: []byte(sortKey), Operand: make([]byte, 8)}
	own := oneOf(h, ifMatch(sortKey, `n >= 1`), when(kv.IfExists, sortKey, "", false), absent)
	own.After = 1
	return oneOf(h, conditions, append([]kv.Condition{own}, conditions...))
}

// ofUnhashed puts, updates and deletes documents whose hash key is empty.
func (h *history) ofUnhashed() kv.Write {
	sortKey := oneOf(h, "a", "doc")
	change := &kv.Txn{
		If:   oneOf(h, nil, []kv.Condition{ifMatch(sortKey, `n < 3`)}),
		Then: []kv.Mutation{oneOf(h, patchOf(sortKey, `n += 1`, 100), drop(sortKey))},
	}
	return oneOf[kv.Write](h, change, put("", sortKey, oneOf(h, `{"n":1}`, `{"n":3}`, `text`), h.expiry()))
}

func TestExpressionsNeedTheRightToRead(t *testing.T) {
	for _, p := range []kv.Part{{If: []kv.Condition{ifMatch("s", `a = 1`)}}, {Do: []kv.Mutation{patchOf("s", `a = 1`, 0)}}} {
		require.True(t, p.Reads())
	}
}

func TestOnlyTransactionsHaveConditionsBetweenMutations(t *testing.T) {
	step := func(places ...uint32) *kv.KeyStep {
		p := doing("h", drop("s"), drop("s"))
		for _, after := range places {
			p.If = append(p.If, kv.Condition{Test: kv.IfAbsent, After: after})
		}
		return keyStepOf(kv.KeyCommit, p)
	}
	good := step(1, 0, 2)
	require.NoError(t, kv.Check(good.AppendTo(nil)))
	require.Len(t, good.AppendTo(nil), good.Size())
	p := good.Parts[0]
	for _, w := range []kv.Write{
		step(3), step(2, 1), &kv.Txn{HashKey: p.HashKey, If: p.If, Then: p.Do}, mutateIf("h", p.If[0], p.Do...),
	} {
		require.ErrorIs(t, kv.Check(w.AppendTo(nil)), kv.ErrMalformed)
	}
}

func TestMalformedExpressionsNeverEnterTheLog(t *testing.T) {
	filter, patch := ifMatch("s", `a = 1`), patchOf("s", `a = 1`, 0)
	for _, w := range []kv.Write{
		&kv.Txn{HashKey: []byte("h"), If: []kv.Condition{{Test: kv.IfMatch}}},
		&kv.Txn{HashKey: []byte("h"), If: []kv.Condition{{Test: kv.IfMatch, Operand: patch.Value}}},
		txnOf(kv.Mutation{Kind: kv.KindPatch, Value: filter.Operand}),
		&kv.Mutate{If: filter, Mutations: []kv.Mutation{drop("s")}},
		mutate("h", patch),
	} {
		require.False(t, w.Valid())
		require.ErrorIs(t, kv.Check(w.AppendTo(nil)), kv.ErrMalformed)
	}
}

func TestWorkOfExpressionsIsBounded(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "s", `{"a":1,"b":"`+strings.Repeat("x", mb)+`"}`, 0))
	for n, want := range map[int]kv.Status{21: kv.OK, 22: kv.Invalid} {
		require.Equal(t, want, r.do(&kv.Txn{HashKey: []byte("h"), If: repeated(n, ifMatch("s", `a = 1`))}).Status)
		require.Equal(t, want, r.do(txnOf(repeated(n, patchOf("s", `a = 1`, 2*mb))...)).Status)
	}
}

func TestPatchCannotRaiseTheLimitOfItsStep(t *testing.T) {
	s := keyStepOf(kv.KeyCommit, doing("h", patchOf("s", `a = 1`, mb)))
	for limit, want := range map[int]kv.Status{len(`{"a":1}`): kv.OK, len(`{"a":1}`) - 1: kv.Invalid} {
		s.LimitValues(limit)
		v, err := kv.DecodeVerdict(newReplica(t).do(s).Results)
		require.NoError(t, err)
		require.Equal(t, want, v.Status)
	}
}

func TestTxnTellsWhyItsPatchHasFailed(t *testing.T) {
	outs := newReplica(t).at(now, put("h", "s", "text", 0), txnOf(patchOf("s", `a = 1`, mb)))
	require.Equal(t, kv.PatchFault(expr.NotJSON), outs[1].TxnFault())
}

func TestFiltersCountTowardsTheWorkOfAnEntry(t *testing.T) {
	r := newReplica(t)
	r.do(sized("h", "s", mb))
	costly := &kv.Txn{HashKey: []byte("h"), If: repeated(3, ifMatch("s", `a != 1`))}
	require.True(t, r.at(now, costly, costly)[1].Postponed)
}
