package catalog

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// ChangeAccess changes who may do what.
type ChangeAccess struct{ Change auth.Change }

func (*ChangeAccess) kind() kind { return kindChangeAccess }

func (c *ChangeAccess) put(e *encoder) { e.str(c.Change.Text()) }

func (c *ChangeAccess) get(d *decoder) {
	var err error
	if c.Change, err = auth.ParseChange(d.str()); err != nil {
		d.Fail("change of the rules: " + err.Error())
	}
}

func (c *ChangeAccess) apply(s *State) Result {
	rules, err := s.rules.With(c.Change)
	if err != nil {
		return refuse(code.InvalidParameters, "%v", err)
	}
	s.rules = rules
	s.changedForAll()
	return Result{}
}

// Rules say who may do what. The pointer is the same until they change.
func (s *State) Rules() *auth.Rules { return s.rules }
