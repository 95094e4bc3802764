package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// The numbers are what the code of releases 0.11.0 and 0.12.0 computes. They must never change.
func TestFingerprintsOfReleases(t *testing.T) {
	filter, err := expr.ParseFilter(`b >= 19.90 and t in ("y", "x") or not exists(c)`)
	require.NoError(t, err)
	for _, c := range []struct {
		update     string
		v011, v012 uint64
	}{
		{`b -= 19.90`, 0x8c6b12371052ace1, 0x7d6e757f952ce4c8},
		{`b -= 0`, 0x4f7487c64527b642, 0x1d576c356e62be0b},
		{`b += 10.0, c -= -1e2`, 0x6401c2831e218af1, 0x14a797d25cb08113},
		{`b += 19.9`, 0xa63ad004a7c843e6, 0xa63ad004a7c843e6},
		{`a.t = "é\n", n = 1.50 remove l[0] append {"x": 1} to l`, 0xe494314da3143024, 0xe494314da3143024},
	} {
		update, err := expr.ParseUpdate(c.update)
		require.NoError(t, err)
		b, hashKey := new(kv.TransactionBuilder), []byte("ada")
		b.Do(hashKey, kv.Mutation{Kind: kv.KindPut, Value: []byte("{}"), Expire: 77})
		b.Guard(hashKey, kv.Condition{Test: kv.IfMatch, Operand: filter.Encoded()})
		b.Do(hashKey, kv.Mutation{Kind: kv.KindPatch, Value: update.Encoded()})
		b.WrittenAs(update.AsWritten())
		require.Equal(t, c.v011, fingerprintToStore(&b.Transaction, 9), c.update)
		require.Equal(t, c.v012, fingerprintToStore(&b.Transaction, 10), c.update)
		require.Equal(t, c.v012, fingerprintToStore(&b.Transaction, release.Latest), c.update)

		sent := []*kv.Transaction{&b.Transaction}
		if parts := b.PartsAsWritten(); parts != nil { // by a client of 0.11
			sent = append(sent, &kv.Transaction{Parts: parts})
		}
		for _, txn := range sent {
			require.True(t, mayHaveFingerprint(txn, c.v011) && mayHaveFingerprint(txn, c.v012), c.update)
			require.False(t, mayHaveFingerprint(txn, c.v012+1))
		}
	}
}
