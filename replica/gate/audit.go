package gate

import (
	"errors"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// Attempts remembers what the audit log has said of one request, so that hundreds of attempts during
// an election do not each write all its keys. The zero value is ready. It must not outlive the request.
type Attempts struct{ outcomes []string }

// repeats notes an outcome and reports whether an earlier attempt had it. a may be nil.
func (a *Attempts) repeats(outcome string) bool {
	if a == nil || outcome == outcomeOf(nil) {
		return false
	}
	if slices.Contains(a.outcomes, outcome) {
		return true
	}
	a.outcomes = append(a.outcomes, outcome)
	return false
}

// access is what the audit log says of a request. It never has a value.
type access struct {
	who                  *auth.Caller
	peer, request, table string
	model                setting.Model
	attempts             *Attempts
	operands
}

func (r *Request) access(peer, table string, o operands) access {
	return access{r.Who, peer, r.Op.String(), table, r.Model, r.Attempts, o}
}

// audit must run before the Caller is answered, because the keys alias its request.
func (p *Pass) audit(refused error) {
	switch t := p.table; {
	case t == nil && errors.Is(refused, kv.ErrForbidden): // after other refusals it is forwarded, or sent anew
		p.gate.AuditRefusal(p.Request, string(p.Named), refused)
	case t != nil && t.Settings.Audit.Covers(p.Op.Write()):
		if refused != nil && p.write == nil && p.key == nil {
			_ = p.takeOperands() // refused by its header; what cannot be decoded is logged without a key
		}
		p.gate.audit(p.access(p.caller.Peer(), t.Name, p.operands), outcomeOf(refused))
	}
}

// auditHop is Pass.audit for a request that leaves this node. The leader logs it too, but in the
// name of this server.
func (g *Gate) auditHop(h *Hop, outcome string) {
	if t := g.host.Audited(h.Table, h.TableName); t.Audit.Covers(h.Op.Write()) {
		g.audit(h.access(h.Peer, t.Name, operands{h.Write, h.Key, h.Query}), outcome)
	}
}

// AuditRefusal logs a request that a front turns away by the answer of Knows or AllowsSet. These
// log nothing themselves, since they also filter lists. The name counts if r.Table is 0.
func (g *Gate) AuditRefusal(r Request, table string, refused error) {
	g.auditHop(&Hop{Request: r, TableName: table, Peer: r.Who.Address()}, refused.Error())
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
	// strangerInterval is the least time between two requests of strangers that are logged for a table.
	// Anybody who reaches the port could otherwise fill the disk.
	strangerInterval = time.Second
)

// audit logs all keys of a batch, or a client could hide an access behind a harmless one.
func (g *Gate) audit(a access, outcome string) {
	if a.attempts.repeats(outcome) {
		return
	}
	log := g.log
	if g.guard.Stranger(a.who) {
		suppressed, ok := g.strangers.Allow(a.table)
		if !ok {
			return
		}
		log = log.WithField("suppressed", suppressed)
	}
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
		log.WithFields(line).Info("request")
	}
}

func outcomeOf(refused error) string {
	if refused != nil {
		return refused.Error()
	}
	return "done"
}
