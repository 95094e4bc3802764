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
	return changed.contains(p) || p.contains(&changed)
}

// checkReads rejects a term that reads what an earlier action has changed. It would get the new value here, but the old
// value in SQL.
func (a *action) checkReads(earlier []action) error {
	for t := range a.term.nodes() {
		if t.tag == tagPath && slices.ContainsFunc(earlier, func(e action) bool { return e.affects(&t.path) }) {
			return fmt.Errorf("an earlier action changes %s; put this action first to read the old value, "+
				"or use a second update to read the new one", t.path.appendPlace(nil))
		}
	}
	return nil
}

func checkRename(from, to *path) error {
	switch {
	case len(from.steps) == 0 || len(to.steps) == 0 || from.hasIndex() || to.hasIndex():
		return errors.New("only members can be renamed, and their paths cannot have array positions")
	case from.contains(to) || to.contains(from):
		return errors.New("the old and the new path of a rename must not contain each other")
	}
	return nil
}

// settles reports whether the term of the ith action changes nothing when the update is applied a second time.
func (u *Update) settles(i int) bool {
	a := &u.actions[i]
	for t := range a.term.nodes() {
		if t.tag == tagNow {
			return false
		}
		for j := range u.actions {
			other := &u.actions[j]
			switch {
			case j != i && other.affects(&a.path):
				return false
			case t.tag != tagPath || !other.affects(&t.path):
			case t == a.term && other.verb == verbRemove && other.path.contains(&t.path): // a rename
			case j == i && a.term.tag.chooses() && t.isPath(&a.path) && (t == &a.term.operands[0] || t == &a.term.operands[1]):
			default:
				return false
			}
		}
	}
	return true
}

// Sources returns the canonical text of each field that the update's terms read.
func (u *Update) Sources() (paths []string) {
	for i := range u.actions {
		for t := range u.actions[i].term.nodes() {
			if len(t.path.steps) > 0 {
				paths = append(paths, string(t.path.appendPlace(nil)))
			}
		}
	}
	return paths
}
