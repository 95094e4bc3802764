package client_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestHTTPGetUsesTheClientsTLSAndCredentials(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		s.Script(fakekv.Match{RPC: frame.RPCArionLogin}, 0, fakekv.Action{Reply: base.NewBlob()})
		s.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusTeapot)
			fmt.Fprint(w, r.URL, " ", r.Header.Get("Authorization"))
		})
		var revoked atomic.Bool
		c := must(s.open(t, client.WithToken(func(context.Context) (string, error) {
			if revoked.Load() {
				return "", os.ErrPermission
			}
			return "secret", nil
		})))
		resp := must(c.HTTPGet(t.Context(), s.Node(0).Addr(), "/config?name=x"))
		defer resp.Body.Close()
		require.Equal(t, http.StatusTeapot, resp.StatusCode, "the status is for the caller to judge")
		require.Equal(t, "/config?name=x Bearer secret", string(must(io.ReadAll(resp.Body))))

		// Without a token nothing is tried anonymously, by either protocol.
		revoked.Store(true)
		require.ErrorIs(t, errOf(c.HTTPGet(t.Context(), s.Node(0).Addr(), "/")), os.ErrPermission)
		require.ErrorIs(t, errOf(c.Table("temp").Bins(t.Context())), os.ErrPermission)
		require.Error(t, c.Table("temp").Set(within(t, 100*time.Millisecond), b("h"), nil, nil))
		require.Zero(t, s.Count("PUT"))
	})
}
