package expr

import "slices"

// ChangesValue reports whether the update may change more than $expires.
func (u *Update) ChangesValue() bool {
	return slices.ContainsFunc(u.actions, func(a action) bool { return !a.path.isExpiry() })
}
