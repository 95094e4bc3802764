package mistake

import (
	"math"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// apply runs the update on a copy of r, by the rules of the current release level or of the one before.
func (c *check) apply(r expr.Row, former bool) (expr.Result, expr.Fault) {
	r.Former = former
	// The servers' limits on size and work are settings that the shell does not know.
	return c.Update.Run(r, expr.Env{
		NowMS: uint64(c.now.UnixMilli()), MaxValue: math.MaxInt32 / 4, Spend: func(int) bool { return true },
	})
}

// failures finds the selected records that the update cannot be applied to. It skips a resumed update, whose own
// results may lack the operands.
func (c *check) failures() {
	if c.Update == nil || c.Query.Cursor != "" {
		return
	}
	var doubtful *expr.Filter
	if c.only == nil {
		doubtful = c.Update.MayFail(c.isObject())
	}
	for r := range c.changed(doubtful) {
		_, fault := c.apply(r, false)
		f, isNamed := c.Update.Culprit(fault)
		if fault == expr.NoFault || c.hasReported(warn.MisspeltField.Name, f) {
			continue
		}
		w := warn.UpdateFails.Newf("the update cannot be applied to %s: %s", nameOf(r), fault.Explain(c.Update))
		switch {
		case !isNamed || c.only != nil || f.IsMultivalued() || fault.Plain() != expr.NoOperand:
		case c.inUse(f):
			w = w.WithAdvice(c.toExclude(f.String() + " is not null"))
		default:
			w = w.WithAdvice("no record has that field")
		}
		if !c.Accepts(c.report(w, f)) {
			return
		}
	}
}

// isObject returns a filter that matches only JSON objects, and probably most of them.
func (c *check) isObject() *expr.Filter {
	var root expr.Field
	for _, r := range c.sample() {
		if names := root.Members(r); len(names) > 0 {
			return root.Member(names[0]).Exists()
		}
	}
	return expr.Not(nil)
}
