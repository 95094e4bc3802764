package auth

import (
	"errors"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// Event is a line of the audit log. It never holds a secret or a value.
type Event struct {
	Remote string
	Call   string
	Table  string
	Want   acl.Rights // what the call needs
	Err    error      // why it was refused or has failed

	Settings []string // the names of the table settings that it changes

	User     string // set by Audit, as is the next
	Stranger bool
}

// Audit records a call that needs more than Read or List, and any call that was refused. Calls
// between servers are left out, because they were recorded where they entered the cluster. Requests
// for records are audited by the gate instead, if their table asks for it.
func (g *Guard) Audit(c *Caller, e Event) {
	if g == nil || g.Record == nil || c.Node() || e.Want&^(acl.Read|acl.List) == 0 && !e.Refused() {
		return
	}
	e.User, e.Stranger = g.Name(c), g.Stranger(c)
	g.Record(e)
}

// Refused reports that the caller lacked a right or a proof.
func (e Event) Refused() bool {
	return errors.Is(e.Err, acl.ErrRefused) || errors.Is(e.Err, secrets.ErrUnproven)
}
