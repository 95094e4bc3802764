package fieldindex

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
)

func TestIndexCannotUseTheExpiry(t *testing.T) {
	paths, err := expr.ParsePaths("a", `time($expires, "day")`)
	require.NoError(t, err)
	_, err = New(paths, nil)
	require.ErrorContains(t, err, "cannot use $expires")
	_, err = Decode(append([]byte{0}, paths.Encoded()...))
	require.Error(t, err)
}
