package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// removeA is the encoded update "remove a".
const removeA = "\x03\x01\x02\x00\x01\x00\x01a\x00"

// retentionMutations has one mutation for each new use of the flags, with its encoding after the sort key's length.
var retentionMutations = []struct {
	Mutation
	first, rest string
}{
	{Mutation{Kind: KindPut, Value: []byte("v"), Permanent: true}, "\x41", "\x00\x00\x00\x00\x00\x00\x00\x01v"},
	{
		Mutation{Kind: KindPut, Value: []byte("v"), Permanent: true, KeepExpiry: true},
		"\xc1", "\x00\x00\x00\x00\x00\x00\x00\x01v",
	},
	{Mutation{Kind: KindExpire, Permanent: true}, "\x4a", "\x00\x00\x00\x00"},
	{Mutation{Kind: KindAdd, Delta: 1, Permanent: true}, "\x43", "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"},
	{
		Mutation{Kind: KindAdd, Delta: 1, Expire: 7, KeepExpiry: true},
		"\x83", "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x01",
	},
	{
		Mutation{Kind: KindPatch, Value: []byte(removeA), Expire: 7, KeepExpiry: true, MaxValue: 5},
		"\x95", "\x00\x00\x00\x07\x00\x00\x00\x09" + removeA + "\x00\x00\x00\x05",
	},
	{
		Mutation{Kind: KindPatch, Value: []byte(removeA), Permanent: true, KeepExpiry: true},
		"\xd5", "\x00\x00\x00\x00\x00\x00\x00\x09" + removeA + "\x00\x00\x00\x00",
	},
}

func txnWith(m Mutation) *Txn { return &Txn{HashKey: []byte("h"), Then: []Mutation{m}} }

func TestLayoutsOfRetention(t *testing.T) {
	for _, c := range retentionMutations {
		require.Equal(t, c.first+"\x00\x00\x00\x00"+c.rest, string(c.appendTo(nil)))
		encoded := txnWith(c.Mutation).AppendTo(nil)
		decoded, err := new(Decoder).Decode(encoded)
		require.NoError(t, err)
		require.Equal(t, encoded, decoded.AppendTo(nil))
		require.Len(t, encoded, decoded.Size())
		require.Error(t, Check((&Mutate{HashKey: []byte("h"), Mutations: []Mutation{c.Mutation}}).AppendTo(nil)))
	}
}

func TestMeaninglessFlagsAreInvalid(t *testing.T) {
	for _, m := range []Mutation{
		{Kind: KindPut, Permanent: true, Expire: 7}, {Kind: KindAdd, KeepExpiry: true},
		{Kind: KindExpire, KeepExpiry: true, Expire: 7}, {Kind: KindRemove, Permanent: true},
		{Kind: KindGet, KeepExpiry: true, Permanent: true},
		{Kind: KindPatch, Value: []byte(removeA), Permanent: true},
		{Kind: KindPatch, Value: []byte(removeA), KeepExpiry: true},
	} {
		require.False(t, txnWith(m).Valid(), "%+v", m)
		require.ErrorIs(t, Check(txnWith(m).AppendTo(nil)), ErrMalformed, "%+v", m)
	}
}

func TestUnhashedMutationsAreWellFormed(t *testing.T) {
	for _, kind := range []Kind{KindPut, KindAdd, KindExpire} {
		require.NoError(t, Check((&Txn{Then: []Mutation{{Kind: kind}}}).AppendTo(nil)))
	}
}

func FuzzMutation(f *testing.F) {
	for _, c := range retentionMutations {
		f.Add(c.appendTo(nil))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		in := fieldsOf(encoded)
		m := in.mutation()
		if in.OK() && m.validInTxn() {
			require.Equal(t, encoded[:m.size()], m.appendTo(nil))
		}
	})
}
