package s3

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
)

// replyOf answers every request with so many bytes.
type replyOf int

func (n replyOf) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(strings.Repeat("x", int(n))))}, nil
}

func TestOnlyLongListingsWaitForATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		get := func(target string, size replyOf) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			// no turn ever comes
			reply, err := decodeLimiter{RoundTripper: size}.RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodGet,
				target, nil))
			if err != nil {
				return err
			}
			return reply.Body.Close()
		}
		require.NoError(t, get("/object", shortListing+1))
		require.NoError(t, get("/?list-type=2", shortListing))
		require.ErrorIs(t, get("/?list-type=2", shortListing+1), context.DeadlineExceeded)
	})
}

// A restore keeps a listing of each shard open.
func TestOpenListingHoldsNoTurn(t *testing.T) {
	s := scriptedS3(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<ListBucketResult>"+strings.Repeat(" ", shortListing)+"<Contents><Key>prefix/d/a</Key></Contents></ListBucketResult>")
	})
	var nest func(depth int)
	nest = func(depth int) {
		for _, err := range store.Browse(s).Objects(t.Context(), "d/", "") {
			require.NoError(t, err)
			if depth > 0 {
				nest(depth - 1)
			}
		}
	}
	nest(runtime.GOMAXPROCS(0))
}
