package console

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWithoutLoginsOnlyLocalProgramsChangeTables(t *testing.T) {
	scenario(t, "unsecured", unsecured, func(t *testing.T, s *site) {
		status := func(from, method, path string) int {
			r := httptest.NewRequest(method, API+"tables/"+path, nil)
			r.RemoteAddr = from
			r.SetBasicAuth("ada", "unchecked")
			w := httptest.NewRecorder()
			s.TableAPI().ServeHTTP(w, r)
			return w.Code
		}
		const local, remote = "127.0.0.1:5", "10.0.0.9:5"
		for _, path := range []string{"temp?confirm=temp", "temp/indexes/x"} {
			require.Equal(t, http.StatusForbidden, status(remote, http.MethodPut, path))
			require.Equal(t, http.StatusForbidden, status(remote, http.MethodDelete, path))
		}
		require.Equal(t, http.StatusOK, status(remote, http.MethodGet, "temp"))
		require.Equal(t, http.StatusNoContent, status(local, http.MethodDelete, "temp?confirm=temp"))
		require.Equal(t, http.StatusNotFound, status(remote, http.MethodGet, "temp"))
	})
}
