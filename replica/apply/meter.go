package apply

import (
	"fmt"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// meter checks, in builds for tests, that the separate budgets keep every log entry below one ceiling. It reads the
// batch itself, so neither index entries nor the feed can bypass it. It must never decide an outcome: after a split or
// a compaction, replicas stage different rows. See docs/design/0090-apply-ceiling.md.
type meter struct {
	before int // stagedBytes when the entry began
	// indivisible is the largest piece of the entry's work that has to proceed whatever it costs.
	indivisible int
}

// stagedBytes is about the memory that one copy of a batch's rows takes.
func stagedBytes(b *engine.Batch) int { return b.Size() + overhead*b.Len() }

// exempt notes a piece of work that can be neither divided nor refused.
func (m *meter) exempt(bytes int) { m.indivisible = max(m.indivisible, bytes) }

// copies is how often the batch gets each changed key. The feed repeats it.
func (o *op) copies() int {
	if o.follow {
		return 2
	}
	return 1
}

// checkCeiling fails if the entry has staged too much. The half that is added to the allowance is for the writes in
// front of the last one, and for the bytes of the entry itself.
func (o *op) checkCeiling(kind command.Kind) error {
	if !o.has(release.Allowances) || kind == command.KindRestamp {
		return nil
	}
	ceiling := max(o.allowance, command.MinAllowance)*3/2*o.copies() + o.meter.indivisible
	if staged := stagedBytes(o.batch) - o.meter.before; staged > ceiling {
		return fmt.Errorf("invariant violated: the entry stages %d bytes, and its ceiling is %d", staged, ceiling)
	}
	return nil
}
