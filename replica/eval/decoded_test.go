package eval

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
)

func TestDecodedKeepsOnlyTheSameExpression(t *testing.T) {
	var d Decoded
	for _, text := range []string{"n = 1", "n = 2", "n = 1"} {
		filter, err := expr.ParseFilter(text)
		require.NoError(t, err)
		update, err := expr.ParseUpdate(text)
		require.NoError(t, err)
		for range 2 {
			f, err := d.Filter(filter.Encoded())
			require.NoError(t, err)
			require.Equal(t, filter.Encoded(), f.Encoded())
			u, err := d.Update(update.Encoded())
			require.NoError(t, err)
			require.Equal(t, update.Encoded(), u.Encoded())
		}
		require.Zero(t, testing.AllocsPerRun(1, func() {
			_, _ = d.Filter(filter.Encoded())
			_, _ = d.Update(update.Encoded())
		}))
	}
	_, err := d.Filter([]byte{0xff})
	require.Error(t, err)
}
