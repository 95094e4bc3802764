package service

import (
	"context"
	"strings"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// updateEnvs sets, deletes or clears settings of a table, all or none. Values are validated here
// and not by the catalog, whose commands must give the same result in every build. The reply waits
// briefly for the table's nodes (see awaitNodes).
func (s *Service) updateEnvs(ctx context.Context, q *admin.ConfigurationUpdateAppEnvRequest) (*admin.ConfigurationUpdateAppEnvResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t := state.TableNamed(q.AppName)
	if t == nil {
		return envReply(code.AppNotExist, "app cannot be found"), nil // upstream's words, scripts know them
	}
	cmd, hint := envCommand(q)
	for i, value := range cmd.Values {
		if hint == "" && cmd.Keys[i] == setting.DuplicateTo {
			hint = checkDuplications(t.Envs[setting.ModelName], value)
		}
		if hint == "" && cmd.Keys[i] == setting.RedisDatabase {
			hint = checkRedisDatabase(state, t.Envs[setting.ModelName])
		}
	}
	if hint != "" {
		return envReply(code.InvalidParameters, hint), nil
	}
	noteDefaultTTL(state, t, cmd, s.o.Now().Unix())
	r, err := s.o.Group.Propose(ctx, cmd)
	if err != nil {
		return nil, err
	}
	s.awaitNodes(ctx, r)
	if r.Code == code.OK && cmd.Op != catalog.EnvSet {
		r.Hint = removedHint(r.Keys)
	}
	return envReply(r.Code, r.Hint), nil
}

func envReply(c code.Code, hint string) *admin.ConfigurationUpdateAppEnvResponse {
	return &admin.ConfigurationUpdateAppEnvResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// envCommand translates a request, or explains in hint why it is invalid. Only keys that are set
// are validated, so that an unknown one can still be deleted. An empty prefix clears everything,
// and is therefore told apart from a missing one.
func envCommand(q *admin.ConfigurationUpdateAppEnvRequest) (cmd *catalog.UpdateEnvs, hint string) {
	cmd = &catalog.UpdateEnvs{Name: q.AppName, Keys: q.Keys}
	switch q.Op {
	case admin.AppEnvOperation_APP_ENV_OP_SET:
		cmd.Op, cmd.Values, cmd.Were = catalog.EnvSet, q.Values, q.Were
		return cmd, checkSet(q.Keys, q.Values)
	case admin.AppEnvOperation_APP_ENV_OP_DEL:
		cmd.Op, cmd.Were = catalog.EnvDel, q.Were
		if len(q.Keys) == 0 {
			return cmd, "no keys given"
		}
		return cmd, ""
	case admin.AppEnvOperation_APP_ENV_OP_CLEAR:
		cmd.Op = catalog.EnvClear
		if q.ClearPrefix == nil {
			return cmd, "no prefix given"
		}
		cmd.Prefix = *q.ClearPrefix
		return cmd, ""
	}
	return cmd, "unknown operation"
}

// checkSet returns why a client may not set these settings on an existing table, or "" if it may.
func checkSet(keys, values []string) string {
	if len(keys) == 0 || len(keys) != len(values) {
		return "as many values as keys are needed, and at least one"
	}
	for i, k := range keys {
		if k == setting.ModelName || k == setting.KeyOrderName || k == setting.PythonShardsName || k == setting.RestoredFrom {
			return k + " counts at the creation of a table only"
		}
		if k == setting.BulkLoadName {
			return k + " is set by `bulk_load start`"
		}
		if k == setting.Shards {
			return k + " counts at the creation of a table only; `shard.split` makes more shards"
		}
		if err := setting.CheckNew(k, values[i]); err != nil {
			return err.Error()
		}
	}
	return ""
}

// removedHint is text that shells print as it comes and scripts read; its form is upstream's.
func removedHint(keys []string) string {
	if len(keys) == 0 {
		return "no key needs to be deleted"
	}
	return "deleted keys:\n    " + strings.Join(keys, "\n    ")
}
