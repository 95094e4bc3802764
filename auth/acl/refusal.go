package acl

import (
	"errors"
	"fmt"
)

// ErrRefused matches every *Refusal in errors.Is.
var ErrRefused = errors.New("not allowed")

// Refusal is the error for an operation that a user is not authorised to perform.
type Refusal struct {
	User  string
	Want  Rights // the required rights; 0 if any right would suffice
	Table string // empty for the cluster
	Part  bool   // the user has the rights on other parts of the table
	Node  bool   // the operation is reserved for the cluster's servers
}

func (r *Refusal) Error() string {
	if r.Node {
		return fmt.Sprintf("this operation is reserved for the cluster's servers, and %s is not a server", r.User)
	}
	on, what := "the cluster", r.Want.String()
	if r.Table != "" {
		on = "table " + r.Table
	}
	if r.Part {
		on = "this part of " + on
	}
	if r.Want == 0 {
		what = "to do anything"
	}
	text := fmt.Sprintf("the user %s lacks the right %s on %s; `grant` gives it", r.User, what, on)
	if r.User == Anonymous {
		text += ", and --cert shows who you are"
	}
	return text
}

// Is reports whether target is ErrRefused.
func (r *Refusal) Is(target error) bool { return target == ErrRefused }
