package aerospike

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// errLapsed ends a connection, so that its client logs in again.
var errLapsed = errors.New("the caller's password or token is no longer valid")

// openQuestions are the info commands that a stranger may send.
var openQuestions = map[string]bool{"status": true, "build": true}

// mayRead checks a frame's length before memory is spent on it. It rejects large frames from
// unauthenticated callers, and any frame once the caller's password or token is no longer valid.
func (s *session) mayRead(length int) error {
	switch guard := s.front.o.Guard; {
	case length > auth.StrangerBytes && guard.Stranger(s.who):
		return fmt.Errorf("%w: a request of %d bytes is too large for a client that has not logged "+
			"in", aerospike.ErrFrame, length)
	case guard.Lapsed(s.who):
		return errLapsed
	}
	return nil
}

// frameTimeout is how long the rest of a small frame may take, or each megabyte of a large one.
func (s *session) frameTimeout() time.Duration {
	if s.front.o.Guard.Stranger(s.who) {
		return auth.StrangerTimeout
	}
	return moveTimeout
}

// allows asks for rights on the namespace and set that a request names.
func (s *session) allows(want acl.Rights, f aerospike.Fields) error {
	return s.front.o.Gate.AllowsSet(s.who, want, string(f.Get(aerospike.FieldNamespace)), f.Get(aerospike.FieldSet))
}

// admit is allows for a request that ends here if the rights are lacking.
func (s *session) admit(op load.Op, want acl.Rights, f aerospike.Fields) error {
	err := s.allows(want, f)
	if err != nil {
		s.front.o.Gate.AuditRefusal(gate.Request{Who: s.who, Op: op}, string(f.Get(aerospike.FieldNamespace)), err)
	}
	return err
}

// blind reports whether a write's answer reveals nothing about the stored bins, so that the Write
// right is enough. A filter reveals them by whether it passes, and operations on lists and maps by
// their results.
func (c *command) blind() bool {
	for i := range c.ops {
		switch c.ops[i].Code {
		case bins.OpWrite, bins.OpAdd, bins.OpAppend, bins.OpPrepend, bins.OpTouch, bins.OpDeleteAll:
		default:
			return false
		}
	}
	return len(c.ops) > 0 && c.filter == nil && c.request.Fields.Get(aerospike.FieldModule) == nil
}

// truncateRight returns the right under which the caller may truncate: Drop if it has that, and
// otherwise Write. The error is set if it has neither.
func (s *session) truncateRight(namespace, set string) (acl.Rights, error) {
	if s.front.o.Gate.AllowsSet(s.who, acl.Drop, namespace, []byte(set)) == nil {
		return acl.Drop, nil
	}
	return acl.Write, s.front.o.Gate.AllowsSet(s.who, acl.Write, namespace, []byte(set))
}

// requiring wraps a handler so that it runs only for a caller whom check allows.
func requiring(check func(*session, *question) error, a answer) answer {
	return func(s *session, v *view, q *question) string {
		if err := check(s, q); err != nil {
			return infoError(aerospike.RoleViolation, err)
		}
		return a(s, v, q)
	}
}

func isServer(s *session, _ *question) error {
	return s.front.o.Guard.Enter(s.who, needs.Need{Scope: needs.ForNodes})
}
func mayGrant(s *session, _ *question) error { return s.front.o.Guard.May(s.who, acl.Grant, "") }
func mayEditIndexes(s *session, q *question) error {
	return s.front.o.Guard.May(s.who, acl.Metadata, q.namespace())
}

// mayDuplicate also asks for the right to read, since a filter decides which records leave the cluster.
func mayDuplicate(s *session, q *question) error {
	return s.front.o.Guard.May(s.who, acl.Metadata|acl.Read, q.namespace())
}

// mayEditModules asks for the right on the whole cluster: a module runs with the rights of whoever calls it, on
// any namespace.
func mayEditModules(s *session, _ *question) error {
	return s.front.o.Guard.May(s.who, acl.Metadata, "")
}

// auditedQuestions are the info commands that administer.
var auditedQuestions = map[string]bool{
	"truncate": true, "truncate-namespace": true, "sindex-create": true, "sindex-delete": true, "udf-put": true, "udf-remove": true, "query-abort": true,
	"query-abort-all": true, "set-config": true, "config-set": true, "xdr-set-filter": true,
}

// refusedAnswer begins the answer to a caller who lacks a right.
var refusedAnswer = infoError(aerospike.RoleViolation, "")

// auditQuestion records an info command that administers or was refused, with its answer.
func (s *session) auditQuestion(q *question, answer string) {
	refused := strings.HasPrefix(answer, refusedAnswer)
	if !refused && !auditedQuestions[q.name] {
		return
	}
	var err error
	if refused {
		err = acl.ErrRefused
	} else if strings.HasPrefix(strings.ToUpper(answer), "ERROR") {
		err = errors.New(answer)
	}
	s.front.o.Guard.Audit(s.who, auth.Event{Remote: s.remote, Call: q.name, Table: q.namespace(), Want: acl.Metadata, Err: err})
}

// Questions lists the info commands, so that a test can hold each against the rights.
func Questions() []string { return slices.Sorted(maps.Keys(answers)) }
