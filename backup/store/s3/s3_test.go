package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/test/skip"
)

// scriptedS3 opens a bucket whose requests are all answered by handle.
func scriptedS3(t *testing.T, handle http.HandlerFunc) store.Store {
	srv := httptest.NewServer(handle)
	t.Cleanup(srv.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	s, err := store.Options{}.Open("s3://backups/prefix?region=north&endpoint=" + srv.URL)
	require.NoError(t, err)
	return s
}

func names(t *testing.T, s store.Store, prefix string) (all []string) {
	objects, err := s.List(t.Context(), prefix)
	require.NoError(t, err)
	for _, o := range objects {
		all = append(all, o.Name)
	}
	return all
}

// URLs are kept in the catalog and shown to everybody who lists the plans.
func TestKeysInTheURLAreRefused(t *testing.T) {
	for _, url := range []string{"s3://id:hunter2@backups/x", "s3://id:hunter2@/x", "s3://backups?endpoint=https://id:hunter2@host"} {
		_, err := store.Options{}.Open(url)
		require.ErrorContains(t, err, "AWS_ACCESS_KEY_ID", url)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestDeniedAccessIsNotAbsence(t *testing.T) {
	s := scriptedS3(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Regexp(t, `Credential=id/\d+/north/s3/`, r.Header.Get("Authorization"))
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
	})
	_, errHas := s.Has(t.Context(), "name")
	_, errList := s.List(t.Context(), "name")
	errPut := s.Put(t.Context(), "name", 1, strings.NewReader("x"))
	for call, err := range []error{errHas, errList, errPut, readError(t, s, "name"), s.Remove(t.Context(), "name")} {
		require.ErrorContains(t, err, "s3://backups/prefix/name", call)
		require.NotErrorIs(t, err, store.ErrNotExist, call)
	}
}

// The files of a manifest that a listing left out would be collected as garbage.
func TestListingIsCompleteOrFails(t *testing.T) {
	const page = `<ListBucketResult><IsTruncated>%v</IsTruncated><NextContinuationToken>more</NextContinuationToken>` +
		`<Contents><Key>prefix/%s</Key></Contents></ListBucketResult>`
	var denied atomic.Bool
	s := scriptedS3(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.FormValue("continuation-token") == "":
			fmt.Fprintf(w, page, true, "first")
		case denied.Load():
			w.WriteHeader(http.StatusForbidden)
		default:
			fmt.Fprintf(w, page, false, "second")
		}
	})
	require.Equal(t, []string{"first", "second"}, names(t, s, ""))

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := s.List(ended, "")
	require.ErrorIs(t, err, context.Canceled)

	denied.Store(true)
	_, err = s.List(t.Context(), "")
	require.Error(t, err)
}

// The hash of what has arrived would be wrong, and the backup be called damaged.
func TestInterruptedDownloadIsNotTheEndOfTheObject(t *testing.T) {
	skip.IfShort(t)
	s := scriptedS3(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Header().Set("Last-Modified", "Thu, 17 Dec 2026 03:00:00 GMT")
		fmt.Fprint(w, "the beginning")
	})
	require.Error(t, readError(t, s, "name"))
}

func TestBucketNeedsNoMount(t *testing.T) {
	var s store.Store = new(bucket)
	require.Empty(t, store.Directory(s))
	require.NoError(t, store.CheckMount(t.Context(), s))
	require.Same(t, s, store.Guard(s))
}

func TestOpenRefuses(t *testing.T) {
	for url, why := range map[string]string{"s3:///x": "bucket", "s3://b?endpoint=host": "endpoint", "s3://b?bucket=c": "unknown option"} {
		_, err := store.Options{}.Open(url)
		require.ErrorContains(t, err, why, url)
	}
}

func TestSameBucketUnderTwoURLs(t *testing.T) {
	require.True(t, store.Options{}.Same("s3://b/p", "s3://b/p/?region=north"))
	require.False(t, store.Options{}.Same("s3://b/p", "s3://b/q"))
}

func readError(t *testing.T, s store.Store, name string) error {
	r, err := s.Get(t.Context(), name)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadAll(r)
	return err
}

func TestListingThatIsCancelledBetweenTwoRequestsFails(t *testing.T) {
	s := scriptedS3(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>more</NextContinuationToken>`+
			`<Contents><Key>prefix/d/first</Key></Contents></ListBucketResult>`)
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last error
	for _, last = range store.Browse(s).Objects(ctx, "d/", "") {
		cancel()
	}
	require.ErrorIs(t, last, context.Canceled)
}

// A proxy without a route answers 404 as well.
func TestBareNotFoundIsAbsenceOnlyIfAListingAgrees(t *testing.T) {
	for listed, absent := range map[string]bool{"": false, "name": false, "name2": true} {
		s := scriptedS3(t, func(w http.ResponseWriter, r *http.Request) {
			if listed == "" || r.FormValue("list-type") == "" {
				http.NotFound(w, r)
				return
			}
			_, _ = fmt.Fprintf(w, `<ListBucketResult><Contents><Key>prefix/%s</Key></Contents></ListBucketResult>`, listed)
		})
		err := readError(t, s, "name")
		require.Error(t, err)
		require.Equal(t, absent, errors.Is(err, store.ErrNotExist), listed)
	}
}
