package gate

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/table"
)

// audited reports whether the settings of t, which may be nil, ask for a line about op.
func audited(t *table.Table, op load.Op) bool {
	return t != nil && (t.Settings.Audit == setting.AuditAll || t.Settings.Audit == setting.AuditWrites && op.Write())
}

// audit must run before the Caller is answered, because the key aliases its request.
func (p *Pass) audit(refused error) {
	if audited(p.table, p.Op) {
		p.gate.audit(p.table, p.Who, p.Op.String(), p.caller.Peer(), &p.operands, outcomeOf(refused))
	}
}

// auditPage is Pass.audit for a page of changes, which is read or written without a Pass. op says
// which of the two.
func (g *Gate) auditPage(tableID int32, who *auth.Caller, op load.Op, refused error) {
	request := "changes"
	if op.Write() {
		request = "duplicate"
	}
	if r := g.host.Route(tableID); r != nil && audited(r.Table, op) {
		g.audit(r.Table, who, request, who.Address(), &operands{}, outcomeOf(refused))
	}
}

// keysPerLine keeps a line below the size at which log collectors cut it. Fewer would cost a large
// batch more writes to the log, for which other requests of its shard wait.
const keysPerLine = 50

// audit logs who asked for which keys, but never a value. All keys of a batch are logged, or a
// client could hide an access behind a harmless one.
func (g *Gate) audit(t *table.Table, who *auth.Caller, request, peer string, o *operands, outcome string) {
	var keys []string
	o.eachKey(t.Settings.Model, func(k []byte) { keys = append(keys, loggedKey(k)) })
	if len(keys) == 0 {
		keys = []string{""}
	}
	for some := range slices.Chunk(keys, keysPerLine) {
		line := logrus.Fields{
			"component": "audit", "user": g.guard.Name(who), "remote": peer, "request": request,
			"table": t.Name, "hash_key": some[0], "outcome": outcome,
		}
		if len(some) > 1 {
			line["more_keys"] = some[1:]
		}
		g.log.WithFields(line).Info("request")
	}
}

func outcomeOf(refused error) string {
	if refused != nil {
		return refused.Error()
	}
	return "done"
}
