package udf

import (
	"sync"

	"github.com/arionkv/arion/internal/lua"
)

// Pool caches Lua interpreters between the calls of one batch or job, because creating an interpreter costs far
// more than running a short function. Each call still gets an interpreter in its initial state, and runs the
// module again. The total memory of all pools is bounded; see lua.OpenReusable.
//
// The zero value is ready to use, and is safe for concurrent use. A nil Pool caches nothing.
type Pool struct {
	mu   sync.Mutex
	idle []*lua.State
}

func (p *Pool) get() (*lua.State, error) {
	if p == nil {
		return lua.Open(limits, library())
	}
	if s := p.takeIdle(); s != nil {
		return s, nil
	}
	return lua.OpenReusable(limits, library())
}

func (p *Pool) takeIdle() *lua.State {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	s := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return s
}

func (p *Pool) put(s *lua.State) {
	if p == nil || !s.Reset() {
		s.Close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
}

// Close frees the interpreters. No call may be in progress.
func (p *Pool) Close() {
	for s := p.takeIdle(); s != nil; s = p.takeIdle() {
		s.Close()
	}
}
