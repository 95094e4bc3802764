package onebox_test

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/onebox"
)

func TestBoxServesUntilItsTestEnds(t *testing.T) {
	var addr string
	t.Run("running", func(t *testing.T) {
		box := onebox.Start(t, onebox.Options{Binary: cluster.Binary(t), Tables: []string{"users", "small:2"}})
		_, err := admin.New(box.Client()).CreateTable(t.Context(), "plain", admin.CreateOptions{})
		require.NoError(t, err, "the defaults of both packages fit each other")
		require.NoError(t, box.Client().Table("users").Set(t.Context(), []byte("h"), []byte("s"), nil))
		partitions, err := box.Client().Table("small").Partitions(t.Context())
		require.NoError(t, err)
		require.Equal(t, 2, partitions)
		addr = box.Addr()
		r, err := http.Get("http://" + addr + "/api/v1/tables/users/records/h/s")
		require.NoError(t, err)
		require.NoError(t, r.Body.Close())
		require.Equal(t, http.StatusOK, r.StatusCode)
	})
	_, err := net.Dial("tcp", addr)
	require.ErrorContains(t, err, "refused")
}

// failing is a test that notes why it has failed.
type failing struct {
	testing.TB
	why chan string
}

func (f failing) Fatalf(format string, args ...any) {
	f.why <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestFailedStartSaysWhy(t *testing.T) {
	for want, o := range map[string]onebox.Options{
		"install arion, or set ARION_BIN": {Binary: filepath.Join(t.TempDir(), "arion")},
		`"no name" is not name`:           {Binary: cluster.Binary(t), Tables: []string{"no name"}},
	} {
		test := failing{t, make(chan string, 1)}
		go func() {
			defer close(test.why)
			onebox.Start(test, o)
		}()
		require.Contains(t, <-test.why, want)
	}
}
