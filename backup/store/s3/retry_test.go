package s3

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
)

func withoutPauses(t *testing.T) {
	before := retryPauses
	retryPauses = make([]time.Duration, len(before))
	t.Cleanup(func() { retryPauses = before })
}

// breakOff announces more content than it sends.
func breakOff(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "100")
	_, _ = fmt.Fprint(w, "the beginning")
}

func TestRoleIsRetriedBeforeAnUnsignedRequest(t *testing.T) {
	withoutPauses(t)
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	for name, tc := range map[string]struct {
		fail               http.HandlerFunc
		failures, requests int32
		signed             bool
	}{
		"throttled":          {status(http.StatusTooManyRequests), 1, 2, true},
		"unavailable":        {status(http.StatusServiceUnavailable), 3, 4, true},
		"a broken response":  {breakOff, 1, 2, true},
		"always unavailable": {status(http.StatusServiceUnavailable), 100, 4, false},
		"no role":            {status(http.StatusNotFound), 1, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			role := withoutKeys(t, func(w http.ResponseWriter, r *http.Request) {
				if requests.Add(1) <= tc.failures {
					tc.fail(w, r)
					return
				}
				_, _ = fmt.Fprint(w, `{"AccessKeyId":"role","SecretAccessKey":"s","Expiration":"2100-01-01T00:00:00Z"}`)
			})
			t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role+"/"+strings.ReplaceAll(name, " ", "-"))
			s := openAt(t, store.Options{}, "&region=north", func(_ http.ResponseWriter, r *http.Request) {
				assert.Equal(t, tc.signed, strings.Contains(r.Header.Get("Authorization"), "Credential=role/"))
			})
			require.NoError(t, s.Put(t.Context(), "name", 0, strings.NewReader("")))
			require.Equal(t, tc.requests, requests.Load())
		})
	}
}

// STS reports throttling with status 400, and its requests have a body.
func TestThrottledWebIdentityIsRetried(t *testing.T) {
	withoutPauses(t)
	var requests atomic.Int32
	withoutKeys(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "proof", r.FormValue("WebIdentityToken"))
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = fmt.Fprint(w, `<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>`)
			return
		}
		_, _ = fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
			<AssumeRoleWithWebIdentityResult><Credentials>
			<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<Expiration>2100-01-01T00:00:00Z</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	})
	token := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(token, []byte("proof"), 0o600))
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", token)
	s := openAt(t, store.Options{}, "&region=north", func(_ http.ResponseWriter, r *http.Request) {
		assert.Contains(t, r.Header.Get("Authorization"), "Credential=role/")
	})
	require.NoError(t, s.Put(t.Context(), "name", 0, strings.NewReader("")))
}

func TestBrokenDownloadOfASmallObjectStartsOver(t *testing.T) {
	withKeys(t)
	withoutPauses(t)
	for failures, succeeds := range map[int32]bool{0: true, 3: true, 4: false} {
		var requests atomic.Int32
		s := openAt(t, store.Options{}, "&region=north", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Last-Modified", "Thu, 17 Dec 2026 03:00:00 GMT")
			if requests.Add(1) <= failures {
				breakOff(w, r)
				return
			}
			_, _ = fmt.Fprint(w, "a newer version")
		})
		r, err := s.Get(t.Context(), "head")
		require.NoError(t, err)
		content, err := io.ReadAll(r)
		require.NoError(t, r.Close())
		require.Equal(t, min(failures+1, 4), requests.Load())
		if succeeds {
			require.NoError(t, err)
			require.Equal(t, "a newer version", string(content))
		} else {
			require.ErrorIs(t, err, io.ErrUnexpectedEOF)
			require.Empty(t, content)
		}
	}
}

// The test sends no request, because the URL without an endpoint refers to Amazon.
func TestEndpointVariablesDoNotRedirectAURL(t *testing.T) {
	for _, variable := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"} {
		withKeys(t)
		require.NoError(t, store.IgnoredEndpoint("s3://backups/prefix"))
		t.Setenv(variable, "http://127.0.0.1:9")
		require.ErrorContains(t, store.IgnoredEndpoint("s3://backups/prefix"), variable+" is set")

		s, err := store.Options{}.Open("s3://backups/prefix")
		require.NoError(t, err)
		require.Equal(t, amazon, s.(*bucket).client.EndpointURL().String())
		require.ErrorContains(t, s.(*bucket).failed("name", io.EOF), variable+" is set")

		s, err = store.Options{}.Open("s3://backups/prefix?endpoint=http://127.0.0.1:9")
		require.NoError(t, err)
		require.NotContains(t, s.(*bucket).failed("name", io.EOF).Error(), variable)
	}
}
