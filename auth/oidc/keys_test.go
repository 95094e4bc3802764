package oidc

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/oidc/oidctest"
	"github.com/arionkv/arion/test/skip"
)

// brokenKeys is a provider whose discovery works while its key server answers as told.
type brokenKeys struct {
	next   http.RoundTripper
	broken atomic.Bool
	status int // 0: no answer
	body   string
}

func (b *brokenKeys) RoundTrip(r *http.Request) (*http.Response, error) {
	switch {
	case r.URL.Path != "/keys" || !b.broken.Load():
		return b.next.RoundTrip(r)
	case b.status == 0:
		return nil, errors.New("connection refused")
	}
	return &http.Response{StatusCode: b.status, Body: io.NopCloser(strings.NewReader(b.body))}, nil
}

func TestLoginsOutlastAnOutageOfTheKeyServerAlone(t *testing.T) {
	skip.IfShort(t)
	for name, tc := range map[string]struct {
		keys  *brokenKeys
		valid bool
	}{
		"no answer":          {&brokenKeys{}, true},
		"an error":           {&brokenKeys{status: http.StatusServiceUnavailable, body: `{"keys":[]}`}, true},
		"a page of a proxy":  {&brokenKeys{status: http.StatusOK, body: "<html>"}, true},
		"an error as JSON":   {&brokenKeys{status: http.StatusOK, body: `{"error":"busy"}`}, true},
		"all keys withdrawn": {&brokenKeys{status: http.StatusOK, body: `{"keys":[]}`}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := oidctest.Start(t)
			tc.keys.next = newClient(p.Authority).Transport.(spaced).next
			v := &Verifier{provider: p.Provider, client: &http.Client{Transport: tc.keys}, keys: new(lastKeys)}
			token := p.Token(nil)
			afterKeysLife := func() error {
				v.next = time.Time{}
				_, err := v.Verify(p.Provider, token)
				return err
			}
			require.NoError(t, afterKeysLife())
			tc.keys.broken.Store(true)
			for range 2 {
				err := afterKeysLife()
				require.Equal(t, tc.valid, err == nil, "%v", err)
			}
			tc.keys.broken.Store(false)
			p.Rotate()
			require.ErrorContains(t, afterKeysLife(), "signature")
		})
	}
}

func TestEmailVerifiedMayBeAString(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	for claim, valid := range map[any]bool{true: true, "true": true, false: false, "false": false, "": false, 1: false, nil: false} {
		_, err := v.Verify(p.Provider, p.Token(map[string]any{"email_verified": claim}))
		require.Equal(t, valid, err == nil, "%#v: %v", claim, err)
	}
}
