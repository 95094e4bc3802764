package redis

import (
	"context"
	"crypto/sha1"
	"sync"

	"github.com/arionkv/arion/front/redis/script"
)

// Behind a load balancer, a client loads a script at one server and calls it at another. So a server that does not
// know a digest asks the others for the source. Nothing is stored: clients load a script again after NOSCRIPT.
const (
	findScriptTopic   = "redis find script"
	flushScriptsTopic = "redis flush scripts"
	// maxScriptBytes bounds each generation of scripts.
	maxScriptBytes = 8 << 20
)

// scriptCache has the scripts that a server knows.
type scriptCache struct {
	o         *Options
	compiling sync.Mutex // one source at a time, which bounds the memory of compilers

	mu sync.Mutex
	// They are apart so that a client which sends ever new scripts with EVAL does not displace the loaded ones.
	loaded, evaluated scriptGenerations
}

// scriptGenerations forget the scripts that have not been used for longest.
type scriptGenerations struct {
	recent, older map[string]*script.Script
	bytes         int // of recent
}

func (g *scriptGenerations) add(s *script.Script) {
	if g.recent[s.Digest] != nil {
		return
	}
	if g.recent == nil || g.bytes+s.Size() > maxScriptBytes {
		g.recent, g.older, g.bytes = map[string]*script.Script{}, g.recent, 0
	}
	g.recent[s.Digest], g.bytes = s, g.bytes+s.Size()
}

func (g *scriptGenerations) get(digest string) *script.Script {
	if s := g.older[digest]; s != nil {
		g.add(s)
	}
	return g.recent[digest]
}

func (c *scriptCache) init(o *Options) {
	c.o = o
	o.Router.Answer(findScriptTopic, func(digest []byte) []byte {
		if s := c.known(string(digest)); s != nil {
			return append([]byte{1}, s.Source...) // which may be empty
		}
		return nil
	})
	o.Router.Answer(flushScriptsTopic, func([]byte) []byte {
		c.forget()
		return nil
	})
}

func (c *scriptCache) known(digest string) *script.Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.loaded.get(digest); s != nil {
		return s
	}
	return c.evaluated.get(digest)
}

// add compiles a source unless it is known, and keeps the script in one of c's generations.
func (c *scriptCache) add(to *scriptGenerations, source []byte) (s *script.Script, err error) {
	if s = c.known(script.Digest(source)); s == nil {
		c.compiling.Lock()
		s, err = script.Compile(source)
		c.compiling.Unlock()
		if err != nil {
			return nil, err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	to.add(s)
	return s, nil
}

// find returns the script of a digest in lower case, or nil if no server has it.
func (c *scriptCache) find(ctx context.Context, digest string) *script.Script {
	if s := c.known(digest); s != nil || len(digest) != 2*sha1.Size {
		return s
	}
	answers, count := c.askAll(ctx, findScriptTopic, []byte(digest))
	for range count {
		if answer := <-answers; len(answer) > 0 {
			s, _ := c.add(&c.loaded, answer[1:]) // it has compiled there
			return s
		}
	}
	return nil
}

// flush forgets all scripts, also at the other servers that answer.
func (c *scriptCache) flush(ctx context.Context) {
	answers, count := c.askAll(ctx, flushScriptsTopic, nil)
	for range count {
		<-answers
	}
	c.forget()
}

func (c *scriptCache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loaded, c.evaluated = scriptGenerations{}, scriptGenerations{}
}

// askAll asks the other servers at once, until ctx ends. The answer of one that has given none is nil.
func (c *scriptCache) askAll(ctx context.Context, topic string, question []byte) (_ <-chan []byte, count int) {
	if c.o.Peers == nil || ctx.Err() != nil {
		return nil, 0
	}
	peers := c.o.Peers()
	answers := make(chan []byte, len(peers))
	for _, address := range peers {
		go func() {
			answer, _ := c.o.Router.Ask(ctx, address, topic, question)
			answers <- answer
		}()
	}
	return answers, len(peers)
}
