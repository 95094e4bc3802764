package shard

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/replica/engine"
)

const (
	// The pause before a file is read again doubles from the first to the last. Each try may read a whole table.
	firstRecheck, lastRecheck = time.Second, 16 * time.Second
	// failedRechecks is how many tries must fail before the replica counts as damaged.
	failedRechecks = 2
)

// recheckReads is the goroutine that tells a bad sector from an error that passes. It repeats a failed read by itself,
// because nobody else may ever read that file of a follower again.
func (p *Shard) recheckReads() {
	for {
		select {
		case <-p.closing:
			return
		case failed := <-p.failedReads:
			p.recheck(failed)
		}
	}
}

// recheck has the replica count as damaged for as long as a read keeps failing. The meta servers replace it only after
// their repair delay, so a shorter fault costs at most its leadership.
func (p *Shard) recheck(failed *engine.ReadError) {
	live, pause := p.machine.engines.live.Load(), firstRecheck
	for tries := 1; ; tries++ {
		select {
		case <-p.closing:
			return
		case <-time.After(pause):
		}
		if !failed.Persists() || p.machine.engines.live.Load() != live {
			break
		}
		if tries == failedRechecks {
			p.setDamage(&p.machine.unreadable, fmt.Errorf("the disk keeps failing to read stored data: %w", failed))
		}
		pause = min(2*pause, lastRecheck)
	}
	if p.machine.unreadable.Swap(nil) != nil {
		p.log.WithError(failed).Warn("stored data is readable again; the replica is back in service")
		p.Reconsider()
	}
}
