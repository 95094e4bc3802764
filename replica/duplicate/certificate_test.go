package duplicate

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/jobs"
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

// A client that is shared carries its certificate along. A table that names another one must neither
// borrow those rights, nor go on without any if its own is unusable.
func TestClientIsNotSharedBetweenCertificates(t *testing.T) {
	r := New(jobs.New(jobs.Options{}), time.Now, t.TempDir(), obs.Discard())
	to := setting.Duplication{Metas: []string{"other:1"}, Certs: "admin"}
	r.endpoints[endpointKey(&to)] = new(endpoint)

	to.Certs = "missing"
	_, _, err := r.table(t.Context(), &to, metaGroup{})
	require.ErrorContains(t, err, "missing")
}
