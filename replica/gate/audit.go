package gate

import (
	"errors"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// access is what the audit log says of a request. It never has a value.
type access struct {
	who                  *auth.Caller
	peer, request, table string
	model                setting.Model
	operands
	more logrus.Fields // what else tells which records it is about
}

func (r *Request) access(peer, table string, o operands) access {
	a := access{r.Who, peer, r.Op.String(), table, r.Model, o, nil}
	if q, ok := o.query.(*kv.Select); ok && q.Index != "" {
		a.more = logrus.Fields{"index": q.Index[:min(len(q.Index), auditKeyLen)]}
	}
	return a
}

// audit must run before the Caller is answered, because the keys alias its request.
func (p *Pass) audit(refused error) {
	switch t := p.table; {
	case p.retried(refused) || p.endsKeys():
	case t == nil && errors.Is(refused, kv.ErrForbidden): // after other refusals it is forwarded, or sent anew
		if known := p.gate.host.Audited(p.Table, string(p.Named)); known.Audit.Covers(p.Op.Write()) {
			p.decodeRefused(refused)
			p.gate.audit(p.access(p.Who.Address(), known.Name, p.operands), outcomeOf(refused))
		}
	case t != nil && t.Settings.Audit.Covers(p.Op.Write()):
		if refused != nil {
			p.decodeRefused(refused)
		}
		a := p.access(p.caller.Peer(), t.Name, p.operands)
		if p.lastRead.index != "" {
			a.more = logrus.Fields{"index": p.lastRead.index}
		}
		p.gate.audit(a, outcomeOf(refused))
	}
}

// decodeRefused takes the operands of a request that was refused by its header. What cannot be decoded
// is logged without a key. A query that will be tried elsewhere is left alone: a front may prepare to
// run what it is asked for, and the attempt that ends the request is logged with its keys.
func (p *Pass) decodeRefused(refused error) {
	switch {
	case p.write != nil || p.key != nil || p.query != nil:
	case p.Op.Write() || p.Op.Point():
		_ = p.takeOperands()
	case !Elsewhere(refused) || p.table != nil && p.gate.guard.May(p.Who, 0, p.table.Name) != nil:
		slots := p.slots
		if !slots.Valid() {
			slots = key.AllSlots
		}
		if q, err := p.caller.Query(slots); err == nil {
			p.query = q
		}
	}
}

// AuditRefusal logs a request that a front turns away by the answer of Knows or AllowsSet. These
// log nothing themselves, since they also filter lists. The name counts if r.Table is 0.
func (g *Gate) AuditRefusal(r Request, table string, refused error) {
	g.auditRejection(&r, table, r.Who.Address(), operands{}, refused)
}

// RecordFailure counts and audits a request that has ended without the verdict of a Pass. Of w, storedKey and q at
// most one is set. The table's name counts if r.Table is 0.
func (g *Gate) RecordFailure(r *Request, table, peer string, w kv.Write, storedKey []byte, q kv.Query, err error) {
	g.failures.Add(1)
	g.auditRejection(r, table, peer, operands{w, storedKey, q}, err)
}

// auditRejection is Pass.audit for a request that has ended outside of a Pass.
func (g *Gate) auditRejection(r *Request, table, peer string, o operands, err error) {
	if t := g.host.Audited(r.Table, table); t.Audit.Covers(r.Op.Write()) {
		g.audit(r.access(peer, t.Name, o), err.Error())
	}
}

// AuditDuplicate is Pass.audit for a page of a duplication. Every writer may send one, so its keys are
// logged like those of a batch.
func (g *Gate) AuditDuplicate(tableID int32, who *auth.Caller, w *kv.Duplicate, refused error) {
	if r := g.host.Route(tableID); r != nil && r.Table.Settings.Audit.Covers(true) {
		a := access{who: who, peer: who.Address(), request: "duplicate", table: r.Table.Name, model: r.Table.Settings.Model}
		a.write = w
		g.audit(a, outcomeOf(refused))
	}
}

// AuditChanges is Pass.audit for a page of changes. page tells where it begins and ends, and is called only if
// the table's reads are audited.
func (g *Gate) AuditChanges(tableID int32, who *auth.Caller, page func() logrus.Fields, refused error) {
	if r := g.host.Route(tableID); r != nil && r.Table.Settings.Audit.Covers(false) {
		g.audit(access{who: who, peer: who.Address(), request: "changes", table: r.Table.Name, more: page()}, outcomeOf(refused))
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
	log = log.WithFields(a.more).WithFields(a.reach(a.model))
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
