package apply

import (
	"fmt"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

// meter verifies, in test builds, that the various budgets together keep the memory use of every log entry below
// one overall limit. It measures the write batch directly, so index entries and change feed rows are included.
// The measurement must never affect a result, because the batch can differ between replicas after a split or a
// compaction. See docs/design/0090-apply-ceiling.md.
type meter struct {
	before int // stagedBytes at the start of the log entry
	// indivisible is the size of the largest unit of work in the entry that must be done regardless of its
	// cost.
	indivisible int
}

// stagedBytes estimates the memory used by one copy of the batch's rows.
func stagedBytes(b *engine.Batch) int { return b.Size() + overhead*b.Len() }

// exempt records the size of a unit of work that can be neither split nor rejected.
func (m *meter) exempt(bytes int) { m.indivisible = max(m.indivisible, bytes) }

// copies returns how many times each changed key appears in the batch: twice if the change feed is enabled,
// otherwise once.
func (o *op) copies() int {
	if o.follow {
		return 2
	}
	return 1
}

// checkCeiling returns an error if applying the log entry has added too many bytes to the write batch. The limit
// is 1.5 times the byte allowance. The entry's last write may use one full allowance, and the extra half covers
// the earlier writes and the size of the entry itself.
func (o *op) checkCeiling(kind command.Kind) error {
	if !o.has(release.Allowances) || kind == command.KindRestamp {
		return nil
	}
	ceiling := max(o.allowance, command.MinAllowance)*3/2*o.copies() + o.meter.indivisible
	if staged := stagedBytes(o.batch) - o.meter.before; staged > ceiling {
		return fmt.Errorf("invariant violated: the log entry wrote %d bytes, exceeding its limit of %d", staged, ceiling)
	}
	return nil
}
