package bins

import "github.com/arionkv/arion/kv/unicode15/regex"

// Meter adds up the work of one write: of its filter and of its operations. The prices of a budget cannot change, and
// are far too low for some patterns. So a Meter also counts what patterns really take, and limits that. A nil Meter
// counts and limits nothing.
type Meter struct {
	spent    budget
	patterns regex.Work
}

// These decide outcomes, and must never change.
const (
	// maxPatternWork is about two seconds.
	maxPatternWork regex.Work = 1 << 31
	// Up to estimatedPatternWork, searches are not counted but charged for their worst case, at perSearchStep.
	estimatedPatternWork regex.Work = 1 << 26
	perSearchStep                   = 32
)

// Work returns about the nanoseconds that the write has taken.
func (m *Meter) Work() int {
	if m == nil {
		return 0
	}
	return int(m.spent) + int(m.patterns)
}

// Exceeded reports whether a pattern was given up. The write must then fail, whatever its result.
func (m *Meter) Exceeded() bool { return m != nil && m.patterns > maxPatternWork }

// addSpent counts what has been spent of a full budget.
func (m *Meter) addSpent(left *budget) {
	if m != nil {
		m.spent += maxWork - max(*left, 0)
	}
}

// addPattern counts work on a pattern, and reports whether it was within the limit.
func (m *Meter) addPattern(work regex.Work) bool {
	if m != nil {
		m.patterns += work
	}
	return !m.Exceeded()
}

// estimates reports whether a search of at most so many steps can do without a count, and charges it if so.
func (m *Meter) estimates(steps int) bool {
	worst := regex.Work(steps) * perSearchStep
	return m == nil || (m.patterns+worst <= estimatedPatternWork && m.addPattern(worst))
}

// match reports whether a text has a match.
func (m *Meter) match(re *matcher, text []byte) bool {
	if m.estimates(re.worstSteps(len(text))) {
		return re.Match(text)
	}
	if m.Exceeded() {
		return false
	}
	found, work := re.parsed.MatchWithin(text, maxPatternWork-m.patterns)
	return m.addPattern(work) && found
}

// mayFind charges the search for so many matches, and reports whether it may be made.
func (m *Meter) mayFind(re *matcher, text string, matches int) bool {
	if m.estimates(re.worstSteps(len(text)) * min(matches, len(text)+1)) {
		return true
	}
	return !m.Exceeded() && m.addPattern(re.parsed.WorkToFind([]byte(text), matches, maxPatternWork-m.patterns))
}

// MayHavePatterns reports whether an operation is of a kind that can run patterns.
func MayHavePatterns(op Op) bool {
	switch op.Code {
	case OpCDTRead, OpCDTModify:
		_, number := call(op.Value)
		return number == selectInPath
	case OpExpRead, OpExpWrite, OpTextRead, OpTextModify:
		return true
	}
	return false
}
