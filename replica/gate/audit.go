package gate

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// access is what the audit log says of a request. It never has a value.
type access struct {
	who                  *auth.Caller
	peer, request, table string
	model                setting.Model
	operands
}

// audit must run before the Caller is answered, because the keys alias its request.
func (p *Pass) audit(refused error) {
	if t := p.table; t != nil && t.Settings.Audit.Covers(p.Op.Write()) {
		if refused != nil && p.write == nil && p.key == nil {
			_ = p.takeOperands() // refused by its header; what cannot be decoded is logged without a key
		}
		p.gate.audit(access{p.Who, p.caller.Peer(), p.Op.String(), t.Name, p.Model, p.operands}, outcomeOf(refused))
	}
}

// auditHop is Pass.audit for a request that leaves this node. The leader logs it too, but in the
// name of this server.
func (g *Gate) auditHop(h *Hop, outcome string) {
	if g.host.Audited(h.Table, h.TableName).Covers(h.Op.Write()) {
		g.audit(access{h.Who, h.Peer, h.Op.String(), h.TableName, h.Model, operands{h.Write, h.Key, h.Query}}, outcome)
	}
}

// AuditRefusal logs a request that a front turns away by the answer of Knows or AllowsSet. These
// log nothing themselves, since they also filter lists.
func (g *Gate) AuditRefusal(who *auth.Caller, op load.Op, table string, refused error) {
	g.auditHop(&Hop{Request: Request{Who: who, Op: op}, TableName: table, Peer: who.Address()}, refused.Error())
}

// auditPage is Pass.audit for a page of changes, which is read or written without a Pass. op says
// which of the two.
func (g *Gate) auditPage(tableID int32, who *auth.Caller, op load.Op, refused error) {
	request := "changes"
	if op.Write() {
		request = "duplicate"
	}
	if r := g.host.Route(tableID); r != nil && r.Table.Settings.Audit.Covers(op.Write()) {
		g.audit(access{who: who, peer: who.Address(), request: request, table: r.Table.Name}, outcomeOf(refused))
	}
}

const (
	// auditKeyLen is how many bytes of a key are logged: enough to tell long paths apart.
	auditKeyLen = 1 << 10
	// keysPerLine keeps usual lines below the size at which log collectors cut them. Fewer would cost
	// a large batch more writes to the log, for which other requests of its shard wait.
	keysPerLine = 50
)

// audit logs all keys of a batch, or a client could hide an access behind a harmless one.
func (g *Gate) audit(a access, outcome string) {
	var keys []string
	a.eachKey(a.model, func(k []byte) { keys = append(keys, loggedKey(a.model, k, auditKeyLen)) })
	if len(keys) == 0 {
		keys = []string{""}
	}
	for some := range slices.Chunk(keys, keysPerLine) {
		line := logrus.Fields{
			"component": "audit", "user": g.guard.Name(a.who), "remote": a.peer, "request": a.request,
			"table": a.table, "hash_key": some[0], "outcome": outcome,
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
