package group

import (
	"fmt"

	"github.com/arionkv/arion/kv"
)

// Any reader may create groups. These limits keep readers from taking the room of others, or of operators.
const (
	// MaxGroups bounds the groups of a table.
	MaxGroups = 256
	// MaxGroupsOfUser bounds the groups that one reader has created.
	MaxGroupsOfUser = 64
	// reservedGroups are the last of MaxGroups, which only a caller who Manages can create.
	reservedGroups = 32
)

// ErrNotOwner is the kv.ErrForbidden of a caller who may use the table, and so may be told the reason.
var ErrNotOwner = fmt.Errorf("%w", kv.ErrForbidden)

// Caller is who makes a request.
type Caller struct {
	Name string
	// Partial says that the caller may read only a part of the table. Such a user's groups are closed to others and
	// theirs to it, since its workers pass over the changes that they may not see.
	Partial bool
	// Manages says that the caller has the right metadata on the table.
	Manages bool
	// Blind says that the caller may read nothing of the table.
	Blind bool
}

// scope is the state.User of a group that the caller has created while it was Partial.
func (c Caller) scope() string { return "user " + c.Name }

// admits reports whether the caller's workers may join the group.
func (s *state) admits(c Caller) bool {
	if s.Owner != "" {
		return s.Owner == c.Name
	}
	return s.User == c.scope() || s.User == "" && !c.Partial
}

// authorise returns why a caller may not make a request about the group, or nil.
func (s *state) authorise(q *Request, c Caller) error {
	owns := s.Owner != "" && s.Owner == c.Name
	switch {
	case q.Do == CreateOwned && q.Owner != s.Owner:
		return fmt.Errorf("%w: the group %s already exists, and does not belong to %s", kv.ErrInvalid, q.Group, q.Owner)
	case c.Manages && (q.Do.Administers() || q.Do.Creates() && s.Owner != ""):
		return nil
	case q.Do == SetOwner, q.Do == CreateOwned && !owns:
		return fmt.Errorf("%w: assigning a group to another owner requires the metadata right", ErrNotOwner)
	case q.Do.Administers() && !owns:
		return fmt.Errorf("%w: only the owner or a user with the metadata right may %s a group", ErrNotOwner, q.Do)
	case s.admits(c):
		return nil
	case s.Owner != "":
		return fmt.Errorf("%w: the group %s belongs to a user other than %s", ErrNotOwner, q.Group, c.Name)
	}
	return fmt.Errorf("%w: the workers of the group %s have access to different parts of the table than this user; "+
		"choose another group name", kv.ErrInvalid, q.Group)
}

// CheckRoom returns why a caller may not add a group to the stored ones, or nil.
func CheckRoom(stored map[string][]byte, c Caller) error {
	if len(stored) >= MaxGroups || !c.Manages && len(stored) >= MaxGroups-reservedGroups {
		return fmt.Errorf("%w: the table already has %d consumer groups; delete one", kv.ErrInvalid, len(stored))
	}
	own := 0
	for _, encoded := range stored {
		if s, err := load(encoded); err == nil && s.Creator == c.Name {
			own++
		}
	}
	if !c.Manages && own >= MaxGroupsOfUser {
		return fmt.Errorf("%w: %s has already created %d groups on this table; delete one", kv.ErrInvalid, c.Name, own)
	}
	return nil
}
