package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
)

// withoutKeys clears every source of credentials and regions. The machine's role is turned off and
// also pointed at role, so that no request can leave this machine.
func withoutKeys(t *testing.T, role http.HandlerFunc) (roleURL string) {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "MINIO_") {
			t.Setenv(name, "")
		}
	}
	srv := httptest.NewServer(role)
	t.Cleanup(srv.Close)
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", srv.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", srv.URL)
	return srv.URL
}

func openAt(t *testing.T, o store.Options, query string, handle http.HandlerFunc) store.Store {
	srv := httptest.NewServer(handle)
	t.Cleanup(srv.Close)
	s, err := o.Open("s3://backups/prefix?endpoint=" + srv.URL + query)
	require.NoError(t, err)
	return s
}

func deny(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }

func TestDenialSaysWhichCredentialsWereTried(t *testing.T) {
	token := filepath.Join(t.TempDir(), "no-token")
	for want, env := range map[string][]string{
		`not signed; backups need s3:ListBucket`:       nil,
		`only one of the access key ID and the secret`: {"AWS_ACCESS_KEY_ID", "id"},
		`credentials are from AWS_ACCESS_KEY_ID`:       {"AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", "hunter2"},
		`not signed; the credentials file: .*no-token`: {"AWS_SHARED_CREDENTIALS_FILE", token},
		`not signed; the web identity role: .*no-`:     {"AWS_WEB_IDENTITY_TOKEN_FILE", token},
		`not signed; the machine's role: .*418`:        {"AWS_EC2_METADATA_DISABLED", ""},
	} {
		t.Run(want, func(t *testing.T) {
			withoutKeys(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
			for i := 0; i < len(env); i += 2 {
				t.Setenv(env[i], env[i+1])
			}
			_, err := openAt(t, store.Options{}, "&region=north", deny).Has(t.Context(), "name")
			require.Error(t, err)
			require.Regexp(t, want, err.Error())
			require.NotContains(t, err.Error(), "hunter2")
		})
	}
}

func TestRoleSignsRequests(t *testing.T) {
	role := withoutKeys(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"AccessKeyId":"role","SecretAccessKey":"s","Expiration":"2100-01-01T00:00:00Z"}`)
	})
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role)
	s := openAt(t, store.Options{}, "&region=north", func(_ http.ResponseWriter, r *http.Request) {
		assert.Contains(t, r.Header.Get("Authorization"), "Credential=role/")
	})
	require.NoError(t, s.Put(t.Context(), "name", 0, strings.NewReader("")))
}

func TestServerWithoutAuthenticationNeedsNoKeys(t *testing.T) {
	withoutKeys(t, deny)
	s := openAt(t, store.Options{}, "&region=north", func(_ http.ResponseWriter, r *http.Request) { assert.Empty(t, r.Header.Get("Authorization")) })
	require.NoError(t, s.Put(t.Context(), "name", 1, strings.NewReader("x")))
}

func withKeys(t *testing.T) {
	withoutKeys(t, deny)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
}

func TestThrottledPutIsRepeatedWhole(t *testing.T) {
	withKeys(t)
	for _, key := range [][]byte{nil, make([]byte, 32)} {
		sizes := make(chan int64, 10)
		s := openAt(t, store.Options{Key: key}, "&region=north", func(w http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			if sizes <- n; len(sizes) == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		require.NoError(t, s.Put(t.Context(), "name", 1000, iotest.HalfReader(strings.NewReader(strings.Repeat("x", 1000)))))
		require.Len(t, sizes, 2)
		first := <-sizes
		require.GreaterOrEqual(t, first, int64(1000))
		require.Equal(t, first, <-sizes)
	}
}

func TestRegionOfTheEnvironment(t *testing.T) {
	for _, tc := range []struct {
		query, bucket string
		refusals      int32
	}{{"", "north", 0}, {"&region=east", "east", 0}, {"", "south", 1}} {
		withKeys(t)
		t.Setenv("AWS_REGION", "north")
		var refusals atomic.Int32
		s := openAt(t, store.Options{}, tc.query, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if r.URL.Query().Has("location") {
				assert.Positive(t, tc.refusals, "asking for the region needs a further permission")
				_, _ = fmt.Fprintf(w, "<LocationConstraint>%s</LocationConstraint>", tc.bucket)
			} else if !strings.Contains(r.Header.Get("Authorization"), "/"+tc.bucket+"/s3/") {
				refusals.Add(1)
				w.WriteHeader(http.StatusBadRequest)
			}
		})
		for range 2 {
			require.NoError(t, s.Put(t.Context(), "name", 1, strings.NewReader("x")), tc)
		}
		require.Equal(t, tc.refusals, refusals.Load(), tc)
	}
}

func TestStalledDownloadFails(t *testing.T) {
	withKeys(t)
	defer func(before time.Duration) { stallTimeout = before }(stallTimeout)
	stallTimeout = 300 * time.Millisecond
	s := openAt(t, store.Options{}, "&region=north", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Header().Set("Last-Modified", "Thu, 17 Dec 2026 03:00:00 GMT")
		if r.Method == http.MethodGet {
			_, _ = fmt.Fprint(w, "the beginning")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	})
	require.ErrorIs(t, readError(t, s, "name"), os.ErrDeadlineExceeded)
}
