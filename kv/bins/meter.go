package bins

import "github.com/arionkv/arion/kv/unicode15/regex"

// Meter measures the total work of one write, including its filter and its operations. The budget type also
// counts work, but its fixed costs are far too low for some regular expressions, and cannot be changed. Meter
// therefore measures and limits the actual cost of regular expressions separately. A nil Meter measures nothing
// and imposes no limit.
type Meter struct {
	spent    budget
	patterns regex.Work
}

// These values affect the outcome of writes that are replayed from the raft log, so they must never change.
const (
	// maxPatternWork is the limit on regular expression work per write. It corresponds to about two seconds.
	maxPatternWork regex.Work = 1 << 31
	// While the total stays within estimatedPatternWork, a search is not measured. It is charged for its worst
	// case instead, at perSearchStep per step.
	estimatedPatternWork regex.Work = 1 << 26
	perSearchStep                   = 32
)

// Work returns the approximate cost of the write so far, in nanoseconds.
func (m *Meter) Work() int {
	if m == nil {
		return 0
	}
	return int(m.spent) + int(m.patterns)
}

// Exceeded reports whether the limit on regular expression work was exceeded. If so, the write must fail,
// regardless of its result.
func (m *Meter) Exceeded() bool { return m != nil && m.patterns > maxPatternWork }

// addSpent adds the work that has been consumed from a budget. The argument is what remains of the budget, which
// must have started at maxWork.
func (m *Meter) addSpent(left *budget) {
	if m != nil {
		m.spent += maxWork - max(*left, 0)
	}
}

// addPattern adds regular expression work, and reports whether the total is still within the limit.
func (m *Meter) addPattern(work regex.Work) bool {
	if m != nil {
		m.patterns += work
	}
	return !m.Exceeded()
}

// estimates reports whether a regular expression search is cheap enough that its cost can be estimated instead
// of measured. The steps argument is an upper bound on the steps of the search. If the result is true, the
// worst-case cost has been added to m.
func (m *Meter) estimates(steps int) bool {
	worst := regex.Work(steps) * perSearchStep
	return m == nil || (m.patterns+worst <= estimatedPatternWork && m.addPattern(worst))
}

// match reports whether re matches text, and charges the work. It returns false if the limit is exceeded.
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

// mayFind charges the cost of searching text for the given number of matches, and reports whether the search
// is within the limit.
func (m *Meter) mayFind(re *matcher, text string, matches int) bool {
	if m.estimates(re.worstSteps(len(text)) * min(matches, len(text)+1)) {
		return true
	}
	return !m.Exceeded() && m.addPattern(re.parsed.WorkToFind([]byte(text), matches, maxPatternWork-m.patterns))
}

// MayHavePatterns reports whether op is a kind of operation that can evaluate regular expressions.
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
