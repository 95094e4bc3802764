package catalog

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/release"
)

// ChangeAccess edits users, roles or grants. The log carries the edit and not the resulting rules,
// so concurrent edits do not overwrite each other. Every node is notified, because each checks
// rights by its own copy.
type ChangeAccess struct{ Change acl.Change }

func (c *ChangeAccess) fields(f *codec) {
	embedded(f, &c.Change, acl.Change.Text, acl.ParseChange)
}

func (c *ChangeAccess) apply(s *State) Result {
	var number uint64
	if release.UserNumbers.In(s.Settings.ReleaseLevel) {
		number = s.Index
	}
	rules, err := acl.WithNumbered(s.rules, c.Change, number)
	if err != nil {
		return refuse(fault.Invalid, "%v", err)
	}
	s.rules = rules
	s.changedForAll()
	return Result{}
}

// Rules say who may do what. The pointer is the same until they change.
func (s *State) Rules() *acl.Rules { return s.rules }
