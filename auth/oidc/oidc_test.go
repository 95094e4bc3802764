package oidc

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/oidc/oidctest"
)

func TestVerify(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	withdrawn := p.Token(nil)
	for range 2 {
		p.Rotate()
		// Logins share a fetch of the keys, so the first may get one that began before the rotation.
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			id, err := v.Verify(p.Provider, p.Token(nil))
			require.NoError(t, err)
			require.Equal(t, "ada@example.com", id.User)
			require.Equal(t, []string{"dev"}, id.Groups)
		}, 30*time.Second, time.Millisecond)
	}
	for name, token := range map[string]string{
		"other key":          withdrawn,
		"unsigned":           "eyJhbGciOiJub25lIn0." + strings.Split(withdrawn, ".")[1] + ".",
		"expired":            p.Token(map[string]any{"exp": 1}),
		"other audience":     p.Token(map[string]any{"aud": "shop"}),
		"other issuer":       p.Token(map[string]any{"iss": "https://evil.example"}),
		"no name":            p.Token(map[string]any{"email": 7}),
		"unverified address": p.Token(map[string]any{"email_verified": false}),
	} {
		_, err := v.Verify(p.Provider, token)
		require.Error(t, err, name)
	}
	p.Authority = ""
	_, err := v.Verify(p.Provider, p.Token(nil))
	require.ErrorContains(t, err, "certificate")
}

// counted counts requests and fails them.
type counted struct{ requests int }

func (c *counted) RoundTrip(*http.Request) (*http.Response, error) {
	c.requests++
	return nil, errors.New("the provider is down")
}

func TestKnownKeysOutlastAnOutageButNotAWithdrawal(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	token := p.Token(nil)
	afterKeysLife := func() error {
		v.next = time.Time{}
		_, err := v.Verify(p.Provider, token)
		return err
	}
	require.NoError(t, afterKeysLife())
	up := v.client
	v.client = &http.Client{Transport: new(counted)}
	require.NoError(t, afterKeysLife())
	v.client = up
	p.Rotate()
	require.ErrorContains(t, afterKeysLife(), "signature")
}

func TestLoginsDoNotFloodAProviderThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, down := auth.Provider{Issuer: "https://id"}, new(counted)
		v := &Verifier{provider: p, client: &http.Client{Transport: down}}
		for range 100 {
			_, err := v.Verify(p, "token")
			require.ErrorContains(t, err, "the provider is down")
			time.Sleep(fetchEvery / 10)
		}
		require.InDelta(t, 10, down.requests, 1)
	})
}

// A provider's document or a redirect may name any address.
func TestKeysAreNotFetchedInTheClear(t *testing.T) {
	_, err := newClient("").Get("http://127.0.0.1:1/keys")
	require.ErrorContains(t, err, "https only")
}
