package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
)

func TestLiveSettingsReachWhatTheyGovern(t *testing.T) {
	c := newConsole(t)
	h := c.HTTP(obs.NewHTTP(obs.HTTPOptions{}))
	update := func(query string) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/updateConfig?"+query, nil))
		require.JSONEq(t, `{"update_status": "ERR_OK"}`, w.Body.String())
	}
	update("replica.disk_low_water=3MB")
	require.EqualValues(t, 3<<20, c.o.Host.Disk().LowWater())
	for _, n := range []int{maxCompactionsBound, 0} {
		update(fmt.Sprint("replica.max_manual_compactions=", n))
		require.Equal(t, n, c.o.Host.Compactions().Limit())
	}
}
