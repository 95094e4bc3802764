package eval

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
)

// The limits and costs for one transaction step. They affect the results of writes, so they must never
// change.
const (
	// MaxEffects is the maximum number of changes in one transaction step.
	MaxEffects     = 1 << 17
	maxEffectBytes = 32 << 20
	// itemCost is the approximate cost of an item in addition to its bytes.
	itemCost = 64
	// rangeCost is the work charged for removing a range. It is a fixed amount because the removal happens only
	// after the commit.
	rangeCost = 128 << 10
	// maxWalkCost is the maximum work charged for starting an iteration under the rule MeteredWalks.
	maxWalkCost = 1 << 10
)

// A Meter counts the work done by all parts of a transaction step. A nil Meter counts nothing and has no
// limits.
type Meter struct {
	// Work is the approximate number of bytes that the parts have examined.
	Work                 int
	effects, effectBytes int
	keyLen, ranges       int // for the current part
}

// spend adds work to the total, and reports whether the step is still within its limits.
func (m *Meter) spend(work int) bool {
	if m != nil {
		m.Work += work
	}
	return !m.exhausted()
}

func (m *Meter) count(e *txn.Effect) {
	if m == nil {
		return
	}
	m.effects++
	m.effectBytes += itemCost + m.keyLen + len(e.SortKey) + len(e.Value)
	if e.Kind == kv.KindRemoveRange {
		m.ranges++
		m.Work += rangeCost
	}
}

func (m *Meter) exhausted() bool {
	return m != nil && (m.Work > object.MaxWork || m.effects > MaxEffects || m.effectBytes > maxEffectBytes)
}

func (m *Meter) tooManyRanges() bool { return m != nil && m.ranges > kv.MaxRanges }
