package expr

import "slices"

// Env holds everything, other than the record, that the result of an update depends on.
type Env struct {
	// NowMS is the time of the write, in Unix milliseconds.
	NowMS uint64
	// MaxValue is the maximum size of the updated value.
	MaxValue int
	// Spend is called with the work of each step that Update.Cost does not cover, in bytes, before that step. If it
	// returns false, the update fails with TooMuch.
	Spend func(work int) bool
}

// Result is a record after an update.
type Result struct {
	Value []byte
	// SetsExpiry is true if Expire replaces the record's own expiry. An Expire of 0 then means never.
	SetsExpiry bool
	Expire     uint32
	// Absent is true if the record's new expiry has passed, or if there was no record and no reason to create one.
	Absent bool
}

// nodeWork is the work that is charged for each node of a term, in addition to its passes over the document.
const nodeWork = 4 << 10

// Run applies the actions in order to a copy of the row's value. Each action sees the fields as the previous ones left
// them. Bytes that no action touches are preserved exactly. An absent row is treated as {}.
//
// If the update changes only $expires, the value need not be JSON, and an absent row stays absent.
func (u *Update) Run(r Row, env Env) (Result, Fault) {
	changesValue := slices.ContainsFunc(u.actions, func(a action) bool { return !a.path.isExpiry() })
	permanent := !r.Absent && r.Expire == 0
	switch {
	case r.Absent && !changesValue:
		return Result{Absent: true}, NoFault
	case r.Absent:
		r.Value = []byte("{}")
		r.Expire = 0
		r.Absent = false
	}
	valid := isJSON(r.Value, MaxNesting)
	if changesValue && !valid {
		return Result{}, NotJSON
	}
	out := Result{Value: append(make([]byte, 0, len(r.Value)+len(u.encoded)), r.Value...)}
	// A rename holds its field twice for a moment.
	maxSize := 2*max(env.MaxValue, len(r.Value)) + len(u.encoded)
	now := instant{unixEpoch + int64(env.NowMS/1000), int32(env.NowMS % 1000 * 1e6)}
	c := computation{row: r, now: now, permanent: permanent}
	for i := range u.actions {
		a := &u.actions[i]
		c.row.Value = out.Value
		if valid {
			c.doc = out.Value
		}
		if u.computes() && !env.Spend(a.work(&c.row)) {
			return Result{}, TooMuch
		}
		if fault := a.run(&c, &out); fault != NoFault {
			return Result{}, fault
		}
		if u.computes() && len(out.Value) > maxSize {
			return Result{}, TooLarge
		}
	}
	if changesValue && len(out.Value) > env.MaxValue {
		return Result{}, TooLarge
	}
	return out, NoFault
}

// Apply returns the value that Run gives a row at the Unix epoch. It is for tools that examine an update.
func (u *Update) Apply(r Row) ([]byte, Fault) {
	const maxValue = 32 << 20
	out, fault := u.Run(r, Env{MaxValue: maxValue, Spend: func(int) bool { return true }})
	return out.Value, fault
}

// computes reports whether the update has the form of release level 15. Each of its actions can double the size of the
// document, so its cost is not known in advance.
func (u *Update) computes() bool { return u.encoded[0] == formUpdate15 }

// work returns the cost of applying the action to a row, in bytes.
func (a *action) work(r *Row) (work int) {
	passes := 1 + a.passes()
	for t := range a.term.nodes() {
		passes++
		work += nodeWork
		if t.tag == tagPath {
			passes += t.path.passes()
		}
	}
	return work + passes*(len(r.HashKey)+len(r.SortKey)+len(r.Value)+len(a.operand))
}

func (a *action) run(c *computation, out *Result) (fault Fault) {
	switch {
	case a.verb == verbCompute:
		return a.compute(c, out)
	case a.path.isExpiry():
		out.SetsExpiry = true
		out.Expire = 0
		out.Absent = false
	default:
		out.Value, fault = a.apply(out.Value)
	}
	return fault
}

// compute stores the result of the action's term. A missing result leaves the target unchanged.
func (a *action) compute(c *computation, out *Result) Fault {
	result, fault := c.evaluate(a.term)
	switch {
	case fault != NoFault || result == nil || isNever(result) || (a.path.isExpiry() && isNull(result)):
		return fault
	case a.path.isExpiry():
		return out.setExpiry(result, c.now)
	case checkValue(result, 0, MaxNesting-len(a.path.steps)) < 0:
		return TooDeep
	}
	set := action{verb: verbSet, path: a.path, operand: result}
	out.Value, fault = set.apply(out.Value)
	return fault
}
