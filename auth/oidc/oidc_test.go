package oidc

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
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
		p, down := acl.Provider{Issuer: "https://id"}, new(counted)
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
	require.ErrorContains(t, err, "only be fetched over https")
}

// Providers differ in where they put name and groups, and in what form.
func TestClaimsBecomeAnIdentity(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	p.UserClaim, p.GroupsClaim = "sub", "teams"
	end := time.Now().Add(time.Hour).Unix()
	for name, tc := range map[string]struct {
		teams any
		want  []string
	}{
		"list":           {[]string{"a", "b"}, []string{"a", "b"}},
		"single name":    {"a b", []string{"a b"}},
		"others ignored": {[]any{7, "a", true, map[string]string{"name": "admin"}}, []string{"a"}},
		"none":           {nil, nil},
	} {
		// The address is not the user's name here, so it need not be verified.
		id, err := v.Verify(p.Provider, p.Token(map[string]any{"sub": "u17", "teams": tc.teams, "exp": end, "email_verified": false}))
		require.NoError(t, err, name)
		require.Equal(t, auth.Identity{User: "u17", Groups: tc.want, Expiry: time.Unix(end, 0)}, id, name)
	}
}

// Known keys outlast an outage, but not the setting by which they were trusted.
func TestReplacedProviderIsNotTrustedWhileItsSuccessorIsDown(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	_, err := v.Verify(p.Provider, p.Token(nil))
	require.NoError(t, err)

	successor := p.Provider
	successor.Issuer = "https://127.0.0.1:1"
	_, err = v.Verify(successor, p.Token(nil))
	require.ErrorContains(t, err, successor.Issuer)
}

// describing is a provider that serves only its discovery document.
type describing struct{ requests int }

func (d *describing) RoundTrip(*http.Request) (*http.Response, error) {
	d.requests++
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"issuer": "https://id"}`))}, nil
}

// Each verifier caches keys, so a withdrawn key is trusted for as long as one is kept.
func TestKeysAreKeptForTheirLifeAndNoLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, up := acl.Provider{Issuer: "https://id"}, new(describing)
		v := &Verifier{provider: p, client: &http.Client{Transport: up}}
		after := func(d time.Duration) any {
			time.Sleep(d)
			tokens, err := v.discover(p)
			require.NoError(t, err)
			return tokens
		}
		first := after(0)
		require.Same(t, first, after(keysLife))
		require.NotSame(t, first, after(time.Nanosecond))
		require.Equal(t, 2, up.requests)
	})
}

// Anybody can cause a fetch by sending a forged token.
func TestFetchesAreSpacedAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := newClient(""), time.Now()
		c.Transport = spaced{new(counted), c.Transport.(spaced).limit}
		for n := 1; n <= 3*fetchBurst; n++ {
			_, err := c.Get("https://id/keys")
			require.ErrorContains(t, err, "the provider is down")
			require.Equal(t, time.Duration(max(n-fetchBurst, 0))*fetchEvery, time.Since(began), "fetch %d", n)
		}
	})
}
