//go:build unix

package ikvclient

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultConstructors(t *testing.T) {
	o, err := options(t, "m:1").WithMountDirectory(t.TempDir()).Build()
	require.NoError(t, err)
	r, err := NewDefaultIKVReader(&o)
	require.NoError(t, err)
	require.IsType(t, &DefaultIKVReader{}, r)
	w, err := NewDefaultIKVWriter(&o)
	require.NoError(t, err)
	require.ErrorIs(t, IKVWriter(w).DropAllFields(), errNotStarted)

	_, err = NewDefaultIKVReader(nil)
	require.Error(t, err)
	_, err = NewDefaultIKVWriter(nil)
	require.Error(t, err)
}
