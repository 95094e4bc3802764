package expr

import (
	"errors"
	"fmt"
	"slices"
)

// This file finds out how the terms of an update depend on its actions.

// contains reports whether q, ignoring functions, is p or a part of it.
func (p *path) contains(q *path) bool {
	return p.root == q.root && len(p.steps) <= len(q.steps) && slices.Equal(p.steps, q.steps[:len(p.steps)])
}

func (p *path) hasIndex() bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.index != byName })
}

// removesElement reports whether the action removes an array element by its index, which shifts the later elements.
func (a *action) removesElement() bool {
	return a.verb == verbRemove && len(a.path.steps) > 0 && a.path.steps[len(a.path.steps)-1].index != byName
}

// affects reports whether the action can change the value of p.
func (a *action) affects(p *path) bool {
	changed := a.path
	if a.removesElement() {
		changed.steps = changed.steps[:len(changed.steps)-1]
	}
	n := min(len(changed.steps), len(p.steps))
	return changed.root == p.root && slices.EqualFunc(changed.steps[:n], p.steps[:n], step.overlaps)
}

// overlaps reports whether two steps can select the same member or element.
func (s step) overlaps(t step) bool {
	return s == t || (min(s.index, t.index) >= 0 && max(s.index, t.index) == anyIndex)
}

// reads reports whether the term of a depends on what b changes.
func (a *action) reads(b *action) bool {
	return a.term.has(func(t *term) bool { return t.readsPath() && b.affects(&t.path) })
}

// orderReads rejects a term that reads what an earlier action has changed. It would get the new value here, but the old
// value in SQL. In a swap, where the action cannot be put first, it makes the term read the old value.
func (a *action) orderReads(earlier []action) error {
	for t := range a.term.nodes() {
		switch {
		case !t.readsPath() || !slices.ContainsFunc(earlier, func(e action) bool { return e.affects(&t.path) }):
		case a.path.wildcards() == 0 && slices.ContainsFunc(earlier, func(e action) bool { return e.reads(a) }) &&
			!slices.ContainsFunc(earlier, func(e action) bool { return e.verb == verbRemove && e.affects(&t.path) }):
			a.verb = verbExchange
		default:
			return fmt.Errorf("an earlier action changes %s; put this action first to read the old value, "+
				"or use a second update to read the new one", t.path.appendPlace(nil))
		}
	}
	return nil
}

func checkRename(from, to *path) error {
	isMember := func(p *path) bool {
		inner := path{steps: p.steps[len(p.array()):]}
		return len(inner.steps) > 0 && !inner.hasIndex()
	}
	switch {
	case !isMember(from) || !isMember(to):
		return errors.New("only members can be renamed, and their paths cannot have array positions")
	case !slices.Equal(from.array(), to.array()):
		return errors.New("a rename with [*] must stay within each element")
	case from.contains(to) || to.contains(from):
		return errors.New("the old and the new path of a rename must not contain each other")
	}
	return nil
}
