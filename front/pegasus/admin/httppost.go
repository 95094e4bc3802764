package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/events"
)

// maxPost is the maximum size of a POST body, which contains only a few names and numbers.
const maxPost = 64 << 10

// post returns an HTTP handler for a request that makes a change. The handler decodes a JSON object from the
// body and passes it to the given function, which returns the hint message to send on success. A rejected
// request gets status 200, with the error code in the body. A follower redirects to the leader. After status
// 503, the change may or may not have been committed.
func (s *front) post(do func(context.Context, *catalog.State, map[string]any) (string, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			http.Error(w, "this path requires a POST request with a JSON object", http.StatusMethodNotAllowed)
			return
		}
		d := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxPost))
		d.UseNumber()
		var body map[string]any
		if err := d.Decode(&body); err != nil {
			http.Error(w, "the body is not a JSON object", http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(events.WithActor(r.Context(), dispatch.Actor(node.UserOf(r), r.RemoteAddr)), dispatch.WriteTimeout)
		defer cancel()
		outcome := &code.Error{}
		err := s.Here(ctx, func(ctx context.Context, state *catalog.State) (err error) {
			outcome.Hint, err = do(ctx, state, body)
			return err
		})
		if err != nil {
			outcome = dispatch.WireError(err)
		}
		switch {
		case errors.Is(err, api.ErrNotLeader):
			s.redirect(w, r)
		case outcome == nil || fault.Of(err) == fault.Unavailable || fault.Of(err) == fault.Busy:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			obs.WriteJSON(w, http.StatusOK, map[string]string{"error": outcome.Code.String(), "hint_msg": outcome.Hint})
		}
	})
}

// compactionPage serves POST /meta/app/start_compaction.
func (s *front) compactionPage(ctx context.Context, state *catalog.State, body map[string]any) (string, error) {
	var r admin.StartAppManualCompactResponse
	q := &admin.StartAppManualCompactRequest{AppName: textOf(body, "app_name"), Bottommost: new(textOf(body, "bottommost_level_compaction") == "force")}
	if v, ok := body["trigger_time"]; ok {
		at, err := strconv.ParseInt(fmt.Sprint(v), 10, 64)
		if err != nil {
			return "", invalid("trigger_time must be unix seconds")
		}
		q.TriggerTime = &at
	}
	err := s.startCompaction(ctx, state, q, &r)
	return r.HintMsg, err
}

// scenarioPage serves POST /meta/app/usage_scenario.
func (s *front) scenarioPage(ctx context.Context, state *catalog.State, body map[string]any) (string, error) {
	return "", s.updateEnvs(ctx, state, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: textOf(body, "app_name"), Op: admin.AppEnvOperation_APP_ENV_OP_SET,
		Keys: []string{setting.UsageScenario}, Values: []string{textOf(body, "scenario")},
	}, new(admin.ConfigurationUpdateAppEnvResponse))
}

func textOf(body map[string]any, name string) string {
	text, _ := body[name].(string)
	return text
}
