package catalog

import (
	"maps"

	"github.com/arionkv/arion/idl/arion/fault"
)

// MaxPlans is the maximum number of backup plans.
const MaxPlans = 256

// maxPlanLen bounds the bytes of one plan.
const maxPlanLen = 1 << 20

// ChangePlan creates, replaces or deletes a backup plan by compare-and-swap, since operators and
// the backup scheduler both update plans. The text is opaque here; see package backup/plan.
type ChangePlan struct {
	Name string
	// Was is the expected text and Now the new one. "" stands for no plan.
	Was, Now string
}

func (c *ChangePlan) fields(f *codec) { f.values(&c.Name, &c.Was, &c.Now) }

func (c *ChangePlan) apply(s *State) Result {
	switch {
	case !validText(c.Name):
		return refuse(fault.Invalid, "%q is not a valid plan name", c.Name)
	case s.plans[c.Name] != c.Was:
		return refuse(fault.TryAgain, "plan %q was changed concurrently", c.Name)
	case len(c.Now) > maxPlanLen:
		return refuse(fault.LimitExceeded, "plan %q is longer than %d bytes; name fewer tables", c.Name, maxPlanLen)
	case c.Was == "" && len(s.plans) >= MaxPlans:
		return refuse(fault.LimitExceeded,
			"the limit of %d backup plans has been reached; list them with backup plans, and remove one with backup cancel",
			MaxPlans)
	}
	s.plans = maps.Clone(s.plans)
	if c.Now == "" {
		delete(s.plans, c.Name)
	} else {
		s.plans[c.Name] = c.Now
	}
	return Result{}
}

// Plans are those of backups, by name. Do not change them.
func (s *State) Plans() map[string]string { return s.plans }
