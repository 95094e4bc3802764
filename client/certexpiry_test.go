package client_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// A server whose clock is wrong refuses a certificate that looks fine to its owner, and TLS cannot say
// why. The error of Open blames the dates only if the server's own clock contradicts them.
func TestRefusedCertificateIsJudgedByTheServersClock(t *testing.T) {
	for name, tc := range map[string]struct {
		ahead  time.Duration
		blamed bool
	}{
		"expired there":              {48 * time.Hour, true},
		"not yet valid there":        {-480 * time.Hour, true},
		"refused for another reason": {0, false},
	} {
		t.Run(name, func(t *testing.T) {
			withTLS(t, func(t *testing.T, s *secured) {
				s.Script(fakekv.Match{RPC: frame.RPCArionLogin}, 0, fakekv.Action{Disconnect: true})
				var asked atomic.Bool
				s.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, r *http.Request) {
					asked.Store(true)
					assert.Empty(t, r.Header.Get("Authorization"), "this server has not been verified")
					w.Header().Set("Date", time.Now().Add(tc.ahead).UTC().Format(http.TimeFormat))
				})

				_, err := client.Open(t.Context(), s.Metas(), client.WithDialer(s.net.Dial),
					client.WithCertificate(s.dir+"/user"), client.WithPassword("ada", "secret"))

				require.ErrorIs(t, err, client.ErrUnavailable)
				require.True(t, asked.Load())
				require.Equal(t, tc.blamed, strings.Contains(err.Error(), "the server's clock"), "%v", err)
			})
		})
	}
}
