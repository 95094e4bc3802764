package acl

import (
	"errors"
	"fmt"
)

// ErrRefused is what every *Refusal is.
var ErrRefused = errors.New("not allowed")

// Refusal says what somebody may not do.
type Refusal struct {
	User  string
	Want  Rights // 0: anything
	Table string // "": the cluster
	Part  bool   // the user has the rights on other parts of the table
	Node  bool   // only nodes may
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
		text += ", and --cert authenticates you"
	}
	return text
}

// Is makes it ErrRefused.
func (r *Refusal) Is(target error) bool { return target == ErrRefused }
