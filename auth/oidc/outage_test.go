package oidc

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/oidc/oidctest"
)

func TestOutageBeforeTheFirstKeysIsNoRejection(t *testing.T) {
	p := oidctest.Start(t)
	v := &Verifier{provider: p.Provider, client: &http.Client{Transport: new(counted)}, keys: new(lastKeys)}
	_, err := v.Verify(p.Provider, p.Token(nil))
	require.ErrorIs(t, err, auth.ErrProviderDown, "without the discovery document")

	keys := &brokenKeys{next: newClient(p.Authority).Transport.(spaced).next}
	keys.broken.Store(true)
	v = &Verifier{provider: p.Provider, client: &http.Client{Transport: keys}, keys: new(lastKeys)}
	_, err = v.Verify(p.Provider, p.Token(nil))
	require.ErrorIs(t, err, auth.ErrProviderDown, "without the keys")

	keys.broken.Store(false)
	v.next = time.Time{}
	_, err = v.Verify(p.Provider, p.Token(nil))
	require.NoError(t, err)

	keys.broken.Store(true)
	_, err = v.Verify(p.Provider, p.Token(map[string]any{"aud": "another"}))
	require.ErrorContains(t, err, "audience")
	require.NotErrorIs(t, err, auth.ErrProviderDown)
}
