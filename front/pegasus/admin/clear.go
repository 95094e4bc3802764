package admin

import (
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// narrowClear rewrites a Pegasus tool's request to clear table settings, so that it deletes only the settings
// that exist in Pegasus. Duplications are not settings in Pegasus, so the user cannot intend to remove one,
// or to make a standby table writable. narrowClear runs before the request is forwarded to the leader, which
// cannot determine the type of client.
func narrowClear(state func() *catalog.State, request frame.Message) {
	q, ok := request.(*admin.ConfigurationUpdateAppEnvRequest)
	if !ok || q.Op != admin.AppEnvOperation_APP_ENV_OP_CLEAR || q.ClearPrefix == nil {
		return
	}
	var now setting.Values
	if t := state().TableNamed(q.AppName); t != nil {
		now, _ = setting.Parse(t.Envs) // ignore errors, as the replica servers do
	}
	q.Op, q.Were = admin.AppEnvOperation_APP_ENV_OP_DEL, nil
	q.Keys = []string{""} // a deletion requires at least one key; this one matches no setting
	for _, name := range setting.OfPegasus {
		if catalog.UnderPrefix(name, *q.ClearPrefix) && (name != setting.DenyClients || !now.Deny.Standby) {
			q.Keys = append(q.Keys, name)
		}
	}
}
