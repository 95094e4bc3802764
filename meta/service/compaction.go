package service

import (
	"context"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// startCompaction asks every replica of a table for a compaction. It writes the settings that the replica servers act on, so
// that a node which is away now does its part when it comes back.
func (s *Service) startCompaction(ctx context.Context, q *admin.StartAppManualCompactRequest) (*admin.StartAppManualCompactResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t, c, hint := compactable(state, q.AppName)
	if c != code.OK {
		return startCompactionReply(c, hint), nil
	}
	cmd, hint := compactionCommand(q, s.o.Now().Unix())
	if hint != "" {
		return startCompactionReply(code.InvalidParameters, hint), nil
	}
	noteDefaultTTL(state, t, cmd, s.o.Now().Unix())
	r, err := s.o.Group.Propose(ctx, cmd)
	if err != nil {
		return nil, err
	}
	s.awaitNodes(ctx, r)
	if r.Code != code.OK {
		return startCompactionReply(r.Code, r.Hint), nil
	}
	return startCompactionReply(code.OK, "succeed"), nil
}

func startCompactionReply(c code.Code, hint string) *admin.StartAppManualCompactResponse {
	return &admin.StartAppManualCompactResponse{Err: base.ErrorCodeOf(c), HintMsg: hint}
}

// compactable finds a table that may be compacted.
func compactable(state *catalog.State, name string) (*catalog.Table, code.Code, string) {
	t := state.TableNamed(name)
	switch {
	case t == nil:
		return nil, code.AppNotExist, noTable(name)
	case t.Status != catalog.StatusAvailable:
		return nil, code.AppDropped, "the table is not available"
	}
	if v, _ := setting.Parse(t.Envs); v.Compaction.Disabled {
		return nil, code.OperationDisabled, "the table's env " + setting.CompactDisabled + " forbids it"
	}
	return t, code.OK, ""
}

// compactionCommand translates a request into table settings, or explains in hint why it is
// invalid. Level, bottommost and trigger time are always written, so that nothing is inherited from
// an earlier compaction. Only the limit on concurrent ones stays unless the request names it.
func compactionCommand(q *admin.StartAppManualCompactRequest, now int64) (cmd *catalog.UpdateEnvs, hint string) {
	cmd = &catalog.UpdateEnvs{Name: q.AppName, Op: catalog.EnvSet}
	set := func(key, value string) { cmd.Keys, cmd.Values = append(cmd.Keys, key), append(cmd.Values, value) }
	if q.TargetLevel != nil && *q.TargetLevel != -1 {
		return cmd, "target_level must be -1: levels are chosen by the size of the data"
	}
	set(setting.CompactOnceLevel, "-1")
	if q.MaxRunningCount != nil {
		switch n := *q.MaxRunningCount; {
		case n < 0:
			return cmd, "max_running_count must not be negative"
		case n > 0:
			set(setting.CompactMaxRunning, strconv.Itoa(int(n)))
		}
	}
	bottom := "skip"
	if q.GetBottommost() {
		bottom = "force"
	}
	set(setting.CompactOnceBottom, bottom)
	trigger := now
	if q.TriggerTime != nil {
		trigger = *q.TriggerTime
	}
	if trigger <= 0 {
		return cmd, "trigger_time must be unix seconds"
	}
	set(setting.CompactOnce, strconv.FormatInt(trigger, 10))
	return cmd, ""
}

// queryCompaction reports the percentage of a table's replicas that have been compacted since the
// latest request. It goes by the reports of the nodes, so it stays below 100 while a node that has
// not done its part is down.
func (s *Service) queryCompaction(ctx context.Context, q *admin.QueryAppManualCompactRequest) (*admin.QueryAppManualCompactResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t, c, hint := compactable(state, q.AppName)
	if c == code.OperationDisabled {
		c = code.InvalidState
	}
	if c != code.OK {
		return queryCompactionReply(c, hint), nil
	}
	trigger, _ := strconv.ParseInt(t.Envs[setting.CompactOnce], 10, 64)
	if trigger <= 0 {
		return queryCompactionReply(code.InvalidState, "no manual compaction of the table was started"), nil
	}
	done, all := s.countCompacted(t, trigger)
	r := queryCompactionReply(code.OK, fmt.Sprintf("%d of %d replicas", done, all))
	progress := int32(100 * done / max(all, 1))
	r.Progress = &progress
	return r, nil
}

func queryCompactionReply(c code.Code, hint string) *admin.QueryAppManualCompactResponse {
	return &admin.QueryAppManualCompactResponse{Err: base.ErrorCodeOf(c), HintMsg: hint}
}

// countCompacted counts replicas whose last compaction began at the trigger or later. One that nobody reports is not done.
func (s *Service) countCompacted(t *catalog.Table, trigger int64) (done, all int) {
	for i := range t.Shards {
		for _, r := range t.Shards[i].Replicas {
			all++
			if report := s.o.Tracker.Report(r.NodeID, t.ID, int32(i), r.ID); report != nil && report.CompactedUnixSec >= trigger {
				done++
			}
		}
	}
	return done, all
}

// compactionPage serves POST /meta/app/start_compaction.
func (s *Service) compactionPage(ctx context.Context, body map[string]any) (code.Code, string, error) {
	q := admin.NewStartAppManualCompactRequest()
	q.AppName = textOf(body, "app_name")
	if v, ok := body["trigger_time"]; ok {
		at, err := strconv.ParseInt(fmt.Sprint(v), 10, 64)
		if err != nil {
			return code.InvalidParameters, "trigger_time must be unix seconds", nil
		}
		q.TriggerTime = &at
	}
	bottom := textOf(body, "bottommost_level_compaction") == "force"
	q.Bottommost = &bottom
	r, err := s.startCompaction(ctx, q)
	if err != nil {
		return code.OK, "", err
	}
	return r.Err.Code(), r.HintMsg, nil
}

// scenarioPage serves POST /meta/app/usage_scenario.
func (s *Service) scenarioPage(ctx context.Context, body map[string]any) (code.Code, string, error) {
	r, err := s.updateEnvs(ctx, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: textOf(body, "app_name"), Op: admin.AppEnvOperation_APP_ENV_OP_SET,
		Keys: []string{setting.UsageScenario}, Values: []string{textOf(body, "scenario")},
	})
	if err != nil {
		return code.OK, "", err
	}
	return r.Err.Code(), r.HintMessage, nil
}

func textOf(body map[string]any, name string) string {
	text, _ := body[name].(string)
	return text
}
