package duplicate

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
)

func TestCertificateIsConfined(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	require.NoError(t, cert.Init(dir))
	a, err := cert.OpenAuthority(dir)
	require.NoError(t, err)
	for name, node := range map[string]bool{"west": false, "own": true} {
		require.NoError(t, a.Issue(filepath.Join(dir, name), cert.Request{Name: name, Node: node, End: time.Now().Add(time.Hour)}))
	}
	for name, ok := range map[string]bool{"west": true, "own": false, "../certs/west": false, filepath.Join(dir, "west"): false} {
		_, err := certificate(dir, name)
		require.Equal(t, ok, err == nil, "%s: %v", name, err)
	}
}
