package shard

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/replica/engine"
)

const (
	// The delay before a failed read is retried doubles from firstRecheck up to lastRecheck. Each retry may
	// read a whole table file.
	firstRecheck, lastRecheck = time.Second, 16 * time.Second
	// failedRechecks is the number of retries that must fail before the replica is considered damaged.
	failedRechecks = 2
)

// recheckReads is the goroutine that distinguishes a bad sector from a transient error. It retries a failed
// read itself, because on a follower nothing else may ever read that file again.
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

// recheck retries a failed read, and marks the replica as damaged for as long as the read keeps failing. A
// damaged replica may lose its leadership. The meta servers replace the replica only if the fault lasts longer
// than their repair delay.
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
