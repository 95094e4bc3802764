package gate

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/internal/panics"
)

// awaitPending handles a read that has failed with read.ErrPending. It runs the read again once the shard's oldest
// pending write has been applied or lost.
func (p *Pass) awaitPending() {
	defer panics.Contain("read", p.abort)
	deadline := cmp.Or(p.Deadline, p.begin.Add(maxLockWait))
	if !p.Op.Point() && !p.Repeatable { // the caller may have seen records already, so it has to start again itself
		deadline = p.begin
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if err := p.replica.AwaitPending(ctx); err != nil {
		p.failed(err)
		return
	}
	p.resume()
}
