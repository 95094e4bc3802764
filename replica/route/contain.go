package route

import "github.com/arionkv/arion/internal/panics"

// goOn continues a call on a new goroutine. A panic there ends the call, unless its owner has it back by then.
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

// abort ends a call after a panic. Its Pass and its Link may be half used, so they are replaced.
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

// runContained runs background work on transactions. What a panic leaves undone is found again by the leaders of the
// shards, as after any other failure.
func runContained(work func()) {
	defer panics.Contain("transaction", nil)
	work()
}
