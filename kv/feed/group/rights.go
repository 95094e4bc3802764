package group

import (
	"fmt"

	"github.com/arionkv/arion/kv"
)

// Any user who can read a table may create groups. These limits prevent one such user from using up the
// groups that other users, or operators, need.
const (
	// MaxGroups is the maximum number of groups per table.
	MaxGroups = 256
	// MaxGroupsOfUser is the maximum number of a table's groups that one user may create, unless Caller.Manages
	// is set.
	MaxGroupsOfUser = 64
	// reservedGroups is the number of groups, out of MaxGroups, that only a caller with Caller.Manages can
	// create.
	reservedGroups = 32
)

// ErrNotOwner is a kv.ErrForbidden for a caller who has access to the table, but does not own the consumer
// group. Because the caller has access to the table, the reason for the error may be disclosed to the caller.
var ErrNotOwner = fmt.Errorf("%w", kv.ErrForbidden)

// Caller describes the user who makes a request.
type Caller struct {
	Name string
	// Partial is true if the caller may read only part of the table. The workers of such a user skip the
	// changes that they may not see. The user therefore cannot join other users' groups, and other users cannot
	// join this user's groups.
	Partial bool
	// Manages is true if the caller has the "metadata" right on the table.
	Manages bool
	// Blind is true if the caller may not read any part of the table.
	Blind bool
}

// scope returns the value to store in state.User when c creates a group and c.Partial is true.
func (c Caller) scope() string { return "user " + c.Name }

// admits reports whether the caller's workers may join the group.
func (s *state) admits(c Caller) bool {
	sameScope := s.User == c.scope() || (s.User == "" && !c.Partial)
	if s.Owner != "" {
		// A creator who has lost access to a part of the table would skip that part's changes.
		return s.Owner == c.Name && (sameScope || s.Creator != c.Name)
	}
	return sameScope
}

// authorise returns an error if the caller is not allowed to make the request on this group.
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
	case q.Do == Delete, s.admits(c):
		return nil
	case s.Owner != "" && !owns:
		return fmt.Errorf("%w: the group %s belongs to a user other than %s", ErrNotOwner, q.Group, c.Name)
	}
	return fmt.Errorf("%w: the workers of the group %s have access to different parts of the table than this user; "+
		"choose another group name", kv.ErrInvalid, q.Group)
}

// CheckRoom returns an error if the caller may not create another group, given the table's stored groups.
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
