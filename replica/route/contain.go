package route

import "github.com/arionkv/arion/internal/panics"

// goOn continues a call on a new goroutine. A panic in step aborts the call, unless the call has already been
// returned to its owner.
func (c *Call) goOn(step func()) {
	ends := c.state.ends.Load()
	go func() {
		defer panics.Contain("router", func() {
			if c.state.ends.Load() == ends {
				c.abort()
			}
		})
		step()
	}()
}

// abort fails a call after a panic. Its Pass and Link may be in an inconsistent state, so they are replaced.
func (c *Call) abort() {
	defer panics.Contain("router", nil)
	s := &c.state
	s.local, s.link = execution{}, nil
	s.local.bind(s.router, localClient{c}, c.executed)
	if c.Op.Write() {
		c.end(InDoubt(panics.ErrInternal))
	} else {
		c.end(panics.ErrInternal)
	}
}

// runContained runs background work for transactions, and recovers from any panic. The shard leaders later
// find and finish whatever was left undone, as after any other failure.
func runContained(work func()) {
	defer panics.Contain("transaction", nil)
	work()
}
