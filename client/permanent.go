package client

import (
	"strconv"

	"github.com/arionkv/arion/kv"
)

// Pegasus's requests cannot bypass a table's default TTL, so a write with the TTL Permanent is sent as a Txn.

func (t *Table) setPermanent(spec *opSpec, hashKey []byte, records ...Record) prepared[nothing] {
	txn := kv.Txn{HashKey: hashKey}
	for _, r := range records {
		txn.Then = append(txn.Then, kv.Mutation{Kind: kv.KindPut, SortKey: r.SortKey, Value: r.Value, Permanent: true})
	}
	return prepareTxn(t, spec, &txn, func(c *pendingCall, body []byte) (nothing, error) {
		_, err := decodeTxn(c, body)
		return nothing{}, err
	})
}

func (t *Table) incrPermanent(hashKey, sortKey []byte, by int64) prepared[int64] {
	txn := kv.Txn{HashKey: hashKey, Then: []kv.Mutation{{Kind: kv.KindAdd, SortKey: sortKey, Delta: by, Permanent: true}}}
	return prepareTxn(t, &opIncr, &txn, func(c *pendingCall, body []byte) (int64, error) {
		r, err := decodeTxn(c, body)
		if err != nil {
			return 0, err
		}
		if len(r.Records) != 1 {
			return 0, c.badDecode(errNoField)
		}
		sum, err := strconv.ParseInt(string(r.Records[0].Value), 10, 64)
		if err != nil {
			return 0, c.badDecode(err)
		}
		return sum, nil
	})
}

// checkInTxn is the equivalent of CheckAndMutate.
func (t *Table) checkInTxn(spec *opSpec, hashKey []byte, check Check, mutations ...Mutation) prepared[CheckResult] {
	x := t.Txn(hashKey)
	if check.Type != NoCheck {
		x.If(check)
	}
	if check.ReturnValue {
		x.Then(GetMutation(check.SortKey)).Else(GetMutation(check.SortKey))
	}
	x.Then(mutations...)
	if x.err != nil {
		return prepared[CheckResult]{err: x.err}
	}
	return prepareTxn(t, spec, &x.txn, func(c *pendingCall, body []byte) (CheckResult, error) {
		r, err := decodeTxn(c, body)
		out := CheckResult{Passed: r.Held}
		if len(r.Records) > 0 {
			out.Value, out.Exist = r.Records[0].Value, r.Records[0].Value != nil
		}
		return out, err
	})
}
