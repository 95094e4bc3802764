package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

func TestWhichMetaServersAreTried(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{Metas: 3})
	all := fake.Metas()
	a, err := Open(t.Context(), all)
	require.NoError(t, err)
	defer func() { require.NoError(t, a.Close()) }()
	socket := []string{client.Local + "/run/arion"}
	for name, tc := range map[string]struct{ known, want []string }{
		"the leader, the known ones, the rest, each once": {all[2:], []string{all[0], all[2], all[1]}},
		"only the local socket":                           {socket, socket},
	} {
		got, err := a.With(Options{Metas: tc.known}).metasByUse(t.Context())
		require.NoError(t, err, name)
		require.Equal(t, tc.want, got, name)
	}
}
