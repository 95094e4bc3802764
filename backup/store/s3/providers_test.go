package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
)

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestRemovingAMissingObject(t *testing.T) {
	withKeys(t)
	for code, fine := range map[string]bool{"NoSuchKey": true, "NoSuchBucket": false} {
		s := openAt(t, store.Options{}, "&region=north", func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, http.StatusNotFound, code)
		})
		require.Equal(t, fine, s.Remove(t.Context(), "name") == nil, code)
	}
}

func TestArchivedObjects(t *testing.T) {
	withKeys(t)
	file := backup.File{Name: "7.sst", SHA256: strings.Repeat("ab", 32)}
	m := backup.Manifest{Tables: []backup.Table{{Shards: []backup.Shard{{Files: []backup.File{file}}}}}}
	name := backup.ObjectOf(file.SHA256, nil)
	for _, tc := range []struct {
		class, tier        string
		readable, reusable bool
	}{
		{"", "", true, true}, {"GLACIER_IR", "", true, true}, {intelligentTiering, "", true, true},
		{"GLACIER", "", false, false}, {"DEEP_ARCHIVE", "", false, false},
		{intelligentTiering, "ARCHIVE_ACCESS", false, false},
		{"GLACIER", "", true, false}, // restored for some days
	} {
		serve := func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Last-Modified", "Thu, 17 Dec 2026 03:00:00 GMT")
			w.Header().Set("X-Amz-Storage-Class", tc.class)
			w.Header().Set("X-Amz-Archive-Status", tc.tier)
			switch {
			case r.Method == http.MethodHead:
				w.Header().Set("Content-Length", "0")
			case r.URL.Query().Has("list-type"):
				_, _ = fmt.Fprintf(w, "<ListBucketResult><Contents><Key>prefix/%s</Key>"+
					"<StorageClass>%s</StorageClass></Contents></ListBucketResult>", name, tc.class)
			case r.Method == http.MethodGet && !tc.readable:
				refuse(w, http.StatusForbidden, "InvalidObjectState")
			}
		}
		encrypted := openAt(t, store.Options{Key: make([]byte, 32)}, "&region=north", serve)
		reusable, err := store.Reusable(t.Context(), encrypted, name, 0)
		require.NoError(t, err)
		require.Equal(t, tc.reusable, reusable, tc)
		reusable, err = store.Reusable(t.Context(), encrypted, name, 1)
		require.NoError(t, err)
		require.False(t, reusable, "an object of another size")
		err = m.Whole(t.Context(), openAt(t, store.Options{}, "&region=north", serve), nil)
		if tc.readable {
			require.NoError(t, err, tc)
		} else {
			require.ErrorIs(t, err, store.ErrCold, tc)
		}
	}
}

// Signing a URL sends no request, since the region is known.
func TestEndpointIsUsedAsGiven(t *testing.T) {
	withKeys(t)
	t.Setenv("AWS_REGION", "us-west-2")
	for place, want := range map[string]string{
		"abc?endpoint=https://s3.eu-west-1.amazonaws.com":           "abc.s3.eu-west-1.amazonaws.com",
		"a.b?endpoint=https://s3.eu-west-1.amazonaws.com":           "s3.eu-west-1.amazonaws.com",
		"abc?endpoint=https://s3.dualstack.eu-west-1.amazonaws.com": "abc.s3.dualstack.eu-west-1.amazonaws.com",
		"abc?endpoint=https://s3.eu-new-9.amazonaws.com":            "abc.s3.eu-new-9.amazonaws.com",
		"abc": "abc.s3.dualstack.us-west-2.amazonaws.com",
	} {
		s, err := store.Options{}.Open("s3://" + place)
		require.NoError(t, err)
		b := s.(*bucket)
		signed, err := cmp.Or(b.local.Load(), b.client).PresignedGetObject(t.Context(), b.name, "name", time.Hour, nil)
		require.NoError(t, err)
		require.Equal(t, want, signed.Host)
	}
}

// hourlyRole gives credentials that last an hour, unless it is down.
type hourlyRole struct {
	credentials.Expiry
	id string // empty while it is down
}

func (r *hourlyRole) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func (r *hourlyRole) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	if r.id == "" {
		return credentials.Value{}, errors.New("down")
	}
	end := time.Now().Add(time.Hour)
	r.SetExpiration(end, credentials.DefaultExpiryWindow)
	return credentials.Value{AccessKeyID: r.id, SecretAccessKey: "secret", Expiration: end}, nil
}

func TestCredentialsOutlastAFailedRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		role := new(hourlyRole)
		newChain := func() *credentials.Credentials {
			return credentials.New(&keyChain{sources: []keySource{{t.Name(), role}}})
		}
		first := newChain()
		for _, step := range []struct {
			after         time.Duration
			offered, used string
		}{
			{0, "one", "one"}, {50 * time.Minute, "", "one"}, {credentialRetryDelay, "two", "two"},
			{time.Hour - time.Second, "", "two"}, {time.Second, "", ""},
		} {
			time.Sleep(step.after)
			role.id = step.offered
			for _, chain := range []*credentials.Credentials{first, newChain()} {
				v, err := chain.GetWithContext(nil)
				require.NoError(t, err)
				require.Equal(t, step.used, v.AccessKeyID, step)
			}
		}
	})
}

func TestErrorSaysThatTheEndpointsPathWasIgnored(t *testing.T) {
	withKeys(t)
	failure := func(path string) string {
		s := openAt(t, store.Options{}, path+"&region=north", func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, http.StatusNotFound, "NoSuchBucket")
		})
		_, err := s.List(t.Context(), "")
		require.Error(t, err)
		return err.Error()
	}
	require.Contains(t, failure("/storage/s3"), `path "/storage/s3" would be ignored`)
	require.NotContains(t, failure("/"), "ignored")
}
