package replica

import (
	"reflect"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// replaceDuplication implements duplicate.Editor. It acts with the server's own rights.
func (s *Server) replaceDuplication(table string, before, after setting.Duplication) error {
	tables, err := s.metas.Tables()
	at := slices.IndexFunc(tables, func(t *route.Description) bool { return t.Name == table })
	if err != nil || at < 0 {
		return err
	}
	all := slices.Clone(tables[at].Settings.Duplicates)
	i := slices.IndexFunc(all, func(d setting.Duplication) bool { return reflect.DeepEqual(d, before) })
	if i < 0 {
		return nil
	}
	all[i] = after
	q, reply := admin.NewConfigurationUpdateAppEnvRequest(), admin.NewConfigurationUpdateAppEnvResponse()
	q.AppName, q.Op = table, admin.AppEnvOperation_APP_ENV_OP_SET
	q.Keys = []string{setting.DuplicateTo}
	q.Values, q.Were = []string{setting.DuplicationsText(all)}, []string{tables[at].Envs[setting.DuplicateTo]}
	return s.metas.CallMetas(frame.RPCUpdateAppEnv, q, reply, func() error {
		c := reply.Err.Code()
		if c == code.OK || c == code.VersionOutdated { // the sender tries again
			return nil
		}
		return &code.Error{Code: c}
	})
}
