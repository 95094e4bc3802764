package settings

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
)

// serve gives the pages of a server with one live setting, "limit", which takes numbers.
func serve() (http.Handler, *logrus.Logger) {
	log, limit, h := obs.NewLogger("info", "text", io.Discard), "1", obs.NewHTTP(obs.HTTPOptions{})
	New(OfMetas, config.Default(), logrus.NewEntry(log), &Setting{Name: "limit", Get: func() string { return limit }, Set: func(text string) error {
		_, err := strconv.Atoi(text)
		if err == nil {
			limit = text
		}
		return err
	}}).Register(h)
	return h, log
}

func get(h http.Handler, target string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
	return w
}

func TestOnlyLiveSettingsAreTaggedMutable(t *testing.T) {
	h, _ := serve()
	var all map[string]map[string]string
	require.NoError(t, json.NewDecoder(get(h, "/configs").Body).Decode(&all))
	require.Len(t, all, len(config.Default().Settings())+1)
	for name, row := range all {
		require.Equal(t, name == "limit" || name == "log.level", row["tags"] == "flag_tag::FT_MUTABLE", name)
		require.NotEqual(t, "<nil>", row["value"], name)
	}
}

func TestChanges(t *testing.T) {
	h, _ := serve()
	for _, step := range []struct {
		target string
		status int
		text   string
	}{
		{"/updateConfig?limit=5", 200, `"update_status":"ERR_OK"`},
		{"/updateConfig?limit=many", 200, "ERR_INVALID_PARAMETERS"},
		{"/updateConfig?limit=6&log.level=debug", 400, "exactly one"},
		{"/updateConfig?rpc.listen=:1", 200, "cannot be changed while the server is running"},
		{"/updateConfig?limits=7", 200, "no setting"},
		{"/config?name=limit", 200, `"value":"5"`},
		{"/config?name=limits", 404, "no setting"},
		{"/config", 400, "name is missing"},
	} {
		w := get(h, step.target)
		require.Equal(t, step.status, w.Code, step.target)
		require.Contains(t, w.Body.String(), step.text)
	}
}

func TestLogLevelNeverHidesErrors(t *testing.T) {
	for text, want := range map[string]string{"LOG_LEVEL_WARNING": "warning", "Debug": "debug", "error": "error", "LOG_LEVEL_FATAL": "info", "panic": "info", "": "info"} {
		h, log := serve()
		get(h, "/updateConfig?log.level="+text)
		require.Equal(t, want, log.GetLevel().String(), text)
		require.Contains(t, get(h, "/config?name=log.level").Body.String(), `"value":"`+want)
	}
}
