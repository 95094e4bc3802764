package backup_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

const minioUser, minioPassword = "arion-test", "arion-test-secret"

// minioProgram returns the MinIO that ARION_MINIO names, or else installs the pinned one.
func minioProgram(t *testing.T) string {
	cluster.DependOnCheckout()
	if given := os.Getenv("ARION_MINIO"); given != "" {
		return given
	}
	var remarks strings.Builder
	install := exec.Command("../../scripts/setup/tool.sh", "--path", "minio")
	install.Stderr = &remarks
	path, err := install.Output()
	if err != nil {
		t.Log(cmp.Or(remarks.String(), err.Error()))
		skip.Missing(t, "MinIO, from conda-forge or in ARION_MINIO")
	}
	return strings.TrimSpace(string(path))
}

// startMinIO runs a server on the loopback interface, and returns its address. Its bucket "locked" keeps
// every version for a day.
func startMinIO(t *testing.T) string {
	program, dir, addr := minioProgram(t), t.TempDir(), ports.Address(t)
	server := exec.CommandContext(t.Context(), program, "server", "--quiet", "--address", addr, "--certs-dir", dir+"/certs", dir+"/data")
	server.Dir = dir
	server.Env = []string{
		"HOME=" + dir, "MINIO_ROOT_USER=" + minioUser, "MINIO_ROOT_PASSWORD=" + minioPassword,
		"MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", // no outgoing calls, and no second port
		"MINIO_CI_CD=on", // less memory, and a directory on the root disk will do
	}
	launch.Start(t, server)
	c, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4(minioUser, minioPassword, "")})
	require.NoError(t, err)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		_, err := c.ListBuckets(t.Context())
		assert.NoError(collect, err)
	}, 2*time.Minute, 50*time.Millisecond)
	require.NoError(t, c.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}))
	require.NoError(t, c.SetObjectLockConfig(t.Context(), "locked", new(minio.Compliance), new(uint(1)), new(minio.Days)))
	t.Setenv("AWS_ACCESS_KEY_ID", minioUser)
	t.Setenv("AWS_SECRET_ACCESS_KEY", minioPassword)
	t.Setenv("AWS_SESSION_TOKEN", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return addr
}

func TestRealS3Server(t *testing.T) {
	skip.IfShort(t)
	var requests atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: startMinIO(t)})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		assert.Empty(t, r.Header.Get("If-Match"), "a head may be replaced at any moment")
		if r.Method == http.MethodPut {
			assert.NotEmpty(t, r.Header.Get("Content-MD5"), "Amazon needs a checksum under Object Lock: %s", r.URL)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	at := func(place string) string { return "s3://" + place + "?endpoint=" + proxy.URL }
	open := func(t *testing.T, place string) store.Store {
		s, err := store.Options{}.Open(at(place))
		require.NoError(t, err)
		return s
	}

	t.Run("contract", func(t *testing.T) { checkStore(t, open(t, "locked/contract")) })

	t.Run("upload in parts and one request to read", func(t *testing.T) {
		s, large := open(t, "locked/parts"), strings.Repeat("seventeen bytes..", 1<<20)
		put(t, s, "large", large)
		before := requests.Load()
		require.True(t, large == get(t, s, "large"))
		require.Equal(t, before+1, requests.Load())
	})

	t.Run("missing bucket is no missing object", func(t *testing.T) {
		s := open(t, "misspelt")
		_, errGet := s.Get(t.Context(), "name")
		_, errHas := s.Has(t.Context(), "name")
		for _, err := range []error{errGet, errHas} {
			require.ErrorContains(t, err, "bucket")
			require.NotErrorIs(t, err, store.ErrNotExist)
		}
	})

	t.Run("backup, retention and restore", func(t *testing.T) {
		f, place := start(t), at("locked/cluster")
		f.shell(0, "create users -e storage.shards=2,changes.keep=600,changes.archive="+place)
		users := f.admin.Client().Table("users")
		for _, value := range []string{"retired", "saved"} {
			f.fill(users, 20, value)
			f.shell(0, "backup create "+place+" users --keep 1 --wait")
		}
		f.fill(users, 10, "archived")
		moment := time.Now().UTC().Format(time.RFC3339Nano)
		f.c.Eventually("retention", func() error {
			if left := names(t, open(t, "locked/cluster"), "backups/"); len(left) != 1 {
				return fmt.Errorf("manifests: %v", left)
			}
			return nil
		})
		f.c.Eventually("the archive", func() error {
			if out, ok := f.try("backup restore " + place + " users --dry-run --until " + moment); !ok {
				return fmt.Errorf("dry run: %s", out)
			}
			return nil
		})
		f.shell(0, "backup restore "+place+" users --as copy --wait --until latest; backup verify "+place)
		require.Equal(t, f.records(users), f.records(f.admin.Client().Table("copy")))
	})
}
