package expr

import (
	"cmp"
	"slices"
)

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

// The work that is charged for each node of a term, in addition to its passes over the document.
const (
	nodeWork        = 4 << 10
	elementNodeWork = 512 // for each element that an action with [*] changes
)

// Run applies the actions in order to a copy of the row's value. Bytes that no action touches are preserved exactly. An
// absent row is treated as {}. A fault may name an operand; see Fault.Plain and Fault.Explain.
//
// If the update changes only $expires, the value need not be JSON, and an absent row stays absent.
func (u *Update) Run(r Row, env Env) (Result, Fault) {
	changesValue := u.ChangesValue()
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
	run := updateRun{update: u, env: env, before: r, valid: valid}
	run.out.Value = append(make([]byte, 0, len(r.Value)+len(u.encoded)), r.Value...)
	if u.computes() {
		run.evaluator = evaluators.Get().(*evaluator)
		defer run.release()
		run.writes, run.permanent = true, permanent
		run.now = instant{unixEpoch + int64(env.NowMS/1000), int32(env.NowMS % 1000 * 1e6)}
	}
	for i := range u.actions {
		if fault := run.perform(&u.actions[i]); fault != NoFault {
			if !r.Former {
				fault = u.naming(fault, run.blamed)
			}
			return Result{}, fault
		}
	}
	if changesValue && len(run.out.Value) > env.MaxValue {
		return Result{}, TooLarge
	}
	return run.out, NoFault
}

// ChangesValue reports whether the update may change more than $expires.
func (u *Update) ChangesValue() bool {
	return slices.ContainsFunc(u.actions, func(a action) bool { return !a.path.isExpiry() })
}

// Apply returns the value that Run gives a row at the Unix epoch. It is for tools that examine an update.
func (u *Update) Apply(r Row) ([]byte, Fault) {
	const maxValue = 32 << 20
	out, fault := u.Run(r, Env{MaxValue: maxValue, Spend: func(int) bool { return true }})
	return out.Value, fault
}

// computes reports whether the update has a form of release level 15 or later. Each of its actions can double the size of
// the document, so its cost is not known in advance.
func (u *Update) computes() bool { return u.encoded[0] >= formUpdate15 }

// work returns the cost of applying the action to a row, in bytes.
func (a *action) work(r *Row) (work int) {
	passes := 1 + a.passes()
	for t := range a.term.nodes() {
		passes++
		work += nodeWork
		if t.readsPath() {
			passes += t.path.passes()
		} else if t.tag == tagIf {
			passes += t.condition.patternPasses()
		}
	}
	return work + passes*(len(r.HashKey)+len(r.SortKey)+len(r.Value)+len(a.operand))
}

// An updateRun applies an update to one record.
type updateRun struct {
	*evaluator // nil unless the update computes
	update     *Update
	env        Env
	before     Row
	valid      bool // the value is JSON
	out        Result
	blamed     *path // the field that has caused a fault
}

func (r *updateRun) release() {
	r.writes, r.permanent, r.now = false, false, instant{}
	evaluators.Put(r.evaluator)
}

// maxSize is the limit on the value between two actions. A rename holds its field twice for a moment.
func (r *updateRun) maxSize() int {
	return 2*max(r.env.MaxValue, len(r.before.Value)) + len(r.update.encoded)
}

func (r *updateRun) perform(a *action) (fault Fault) {
	if !r.update.computes() {
		r.out.Value, fault = r.change(a, a.path.steps, r.out.Value)
		return fault
	}
	row := r.before
	if a.verb != verbExchange {
		row.Value = r.out.Value
	}
	if !r.env.Spend(a.work(&row)) {
		return TooMuch
	}
	if r.valid {
		r.reset(row, row.Value)
	} else {
		r.reset(row, nil)
	}
	if a.path.wildcards() > 0 {
		r.out.Value, fault = r.changeElements(a)
	} else {
		r.work = 0
		r.out.Value, fault = r.change(a, a.path.steps, r.out.Value)
		if a.needsLevel16() && !r.env.Spend(r.work) {
			return TooMuch
		}
	}
	if fault == NoFault && len(r.out.Value) > r.maxSize() {
		return TooLarge
	}
	return fault
}

// changeElements returns a copy of the value in which an action with [*] has changed every element. A missing or null
// array has none.
func (r *updateRun) changeElements(a *action) (changed []byte, _ Fault) {
	array, copied := a.path.array(), 0
	var scratch []byte
	visit := func() bool {
		in := r.frames[len(r.frames)-1]
		r.work = elementNodeWork
		if a.term != nil {
			r.work *= int(a.term.size)
		}
		var fault Fault
		scratch, fault = r.change(a, a.path.steps[len(array):], append(scratch[:0], r.doc[in.start:in.limit]...))
		changed, copied = append(append(changed, r.doc[copied:in.start]...), scratch...), in.limit
		switch {
		case fault != NoFault:
			r.fail(fault, nil)
		case len(changed) > r.maxSize():
			r.fail(TooLarge, nil)
		case !r.env.Spend(r.work + len(scratch)):
			r.fail(TooMuch, nil)
		}
		return r.fault == NoFault
	}
	r.each(array, visit, func(start int) bool {
		if start >= 0 && r.doc[start] != '[' && r.doc[start] != 'n' {
			r.fail(NoParent, nil)
		}
		return r.fault == NoFault
	})
	return append(changed, r.doc[copied:]...), r.fault
}

// change applies an action in place to doc, which is the value or one of its elements. The steps lead from doc to the
// action's target.
func (r *updateRun) change(a *action, steps []step, doc []byte) ([]byte, Fault) {
	local := action{verb: a.verb, path: path{steps: steps}, operand: a.operand}
	r.blamed = &a.path
	switch {
	case a.verb.computes():
	case a.path.isExpiry():
		r.out.SetsExpiry, r.out.Expire, r.out.Absent = true, 0, false
		return doc, NoFault
	default:
		return local.apply(doc)
	}
	r.reserve(a.term.size)
	computed := r.value(a.term, 0)
	missing := computed.kind == kindMissing || (a.path.isExpiry() && computed.isNull())
	r.blamed = cmp.Or(r.culprit, computed.field)
	switch {
	case r.fault != NoFault:
		return nil, r.fault
	case missing && (r.before.Former || r.mayKeepTarget(a, computed, hasField(doc, steps))):
		return doc, NoFault
	case missing && computed.mistyped:
		return nil, NotString
	case missing:
		return nil, NoOperand
	case a.path.isExpiry():
		return doc, r.out.setExpiry(computed.value, r.now, r.before.Former)
	}
	local.verb, local.operand = verbSet, computed.appendJSON(nil)
	if checkValue(local.operand, 0, MaxNesting-len(a.path.steps)) < 0 {
		return nil, TooDeep
	}
	return local.apply(doc)
}

// mayKeepTarget reports whether an action whose result is missing has succeeded, because its target is as it should be.
func (r *updateRun) mayKeepTarget(a *action, computed *result, hasTarget bool) bool {
	t := a.term
	switch {
	case computed.never:
		return a.path.isExpiry()
	case t.tag == tagMin || t.tag == tagMax:
		return t.operands[0].isPath(&a.path) || t.operands[1].isPath(&a.path)
	case t.hasChosen(computed.field) && computed.field.equal(&a.path):
		return true
	case len(t.path.steps) == 0 || t.path.function != noFunction:
		return false
	}
	isRename := slices.ContainsFunc(
		r.update.actions,
		func(b action) bool { return b.verb == verbRemove && b.path.contains(&t.path) },
	)
	return isRename || (t.tag == tagPath && hasTarget)
}

// hasChosen reports whether the path, which is a part of t, is t itself or one of its branches.
func (t *term) hasChosen(p *path) bool {
	branches := t.branches()
	return p == &t.path || (branches != nil && (branches[0].hasChosen(p) || branches[1].hasChosen(p)))
}

func hasField(doc []byte, steps []step) bool {
	start := skipSpace(doc, 0)
	for _, s := range steps {
		_, start = s.find(doc, start)
	}
	return start >= 0
}
