package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Stored receipts hold these numbers, so they must never change.
func TestFingerprintsOfReleases(t *testing.T) {
	filter, err := expr.ParseFilter(`b >= 19.90 and t in ("y", "x") or not exists(c)`)
	require.NoError(t, err)
	for _, c := range []struct {
		update string
		want   uint64
	}{
		{`b -= 19.90`, 0x7d6e757f952ce4c8},
		{`b -= 0`, 0x1d576c356e62be0b},
		{`b += 10.0, c -= -1e2`, 0x14a797d25cb08113},
		{`b += 19.9`, 0xa63ad004a7c843e6},
		{`a.t = "é\n", n = 1.50 remove l[0] append {"x": 1} to l`, 0xe494314da3143024},
	} {
		update, err := expr.ParseUpdate(c.update)
		require.NoError(t, err)
		b, hashKey := new(kv.TransactionBuilder), []byte("ada")
		b.Do(hashKey, kv.Mutation{Kind: kv.KindPut, Value: []byte("{}"), Expire: 77})
		b.Guard(hashKey, kv.Condition{Test: kv.IfMatch, Operand: filter.Encoded()})
		b.Do(hashKey, kv.Mutation{Kind: kv.KindPatch, Value: update.Encoded()})
		require.Equal(t, c.want, fingerprintOf(b.Parts), c.update)
	}
}
