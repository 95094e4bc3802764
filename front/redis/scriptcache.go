package redis

import (
	"cmp"
	"context"
	"crypto/sha1"
	"errors"
	"sync"
	"time"

	"github.com/arionkv/arion/front/redis/script"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
)

// Behind a load balancer, a client loads a script at one server and calls it at another. So a server that does not
// know a digest asks the others for the source. Nothing is stored: clients load a script again after NOSCRIPT.
const (
	// findScriptTopic takes the asker's last flush and a digest. Earlier releases know only findAnyScriptTopic, which
	// takes a digest.
	findScriptTopic    = "redis find script since flush"
	findAnyScriptTopic = "redis find script"
	flushScriptsTopic  = "redis flush scripts"
	// maxScriptBytes bounds each generation of scripts.
	maxScriptBytes = 8 << 20
	// busyPause is the time after which a busy server is asked again.
	busyPause = 20 * time.Millisecond
)

// scriptCache has the scripts that a server knows.
type scriptCache struct {
	o         *Options
	compiling sync.Mutex // one source at a time, which bounds the memory of compilers

	mu sync.Mutex
	// They are apart so that a client which sends ever new scripts with EVAL does not displace the loaded ones.
	loaded, evaluated scriptGenerations
	// relayed scripts are kept only to save compiling. A call that was relayed during a flush must not load its script.
	relayed scriptGenerations
	flushes flushHistory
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
	c.flushes.last.at = time.Now()
	o.Router.Answer(findAnyScriptTopic, c.answerFind)
	o.Router.Answer(findScriptTopic, func(question []byte) []byte {
		flush, digest := cutFlush(question)
		c.catchUp(flush)
		return c.answerFind(digest)
	})
	o.Router.Answer(flushScriptsTopic, func(question []byte) []byte {
		flush, _ := cutFlush(question)
		c.forget(flush)
		return nil
	})
}

func (c *scriptCache) answerFind(digest []byte) []byte {
	if s := c.known(string(digest)); s != nil {
		return append([]byte{1}, s.Source...) // which may be empty
	}
	return nil
}

func (c *scriptCache) known(digest string) *script.Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.loaded.get(digest); s != nil {
		return s
	}
	return c.evaluated.get(digest)
}

// compile returns the script of a source, and compiles it only if it is not cached.
func (c *scriptCache) compile(source []byte) (*script.Script, error) {
	if s := c.compiled(script.Digest(source)); s != nil {
		return s, nil
	}
	c.compiling.Lock()
	defer c.compiling.Unlock()
	return script.Compile(source)
}

func (c *scriptCache) compiled(digest string) *script.Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.loaded.get(digest), c.evaluated.get(digest), c.relayed.get(digest))
}

// add compiles a source unless it is known, and keeps the script in one of c's generations.
func (c *scriptCache) add(to *scriptGenerations, source []byte) (*script.Script, error) {
	s, err := c.compile(source)
	if err != nil {
		return nil, err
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
	flush := c.lastFlush()
	answers, count := c.askAll(ctx, func(address string) ([]byte, error) {
		answer, err := c.o.Router.Ask(ctx, address, findScriptTopic, append(flush.encode(), digest...))
		if errors.Is(err, kv.ErrInvalid) {
			return c.o.Router.Ask(ctx, address, findAnyScriptTopic, []byte(digest))
		}
		return answer, err
	})
	for range count {
		if answer := <-answers; len(answer) > 0 {
			return c.addFetched(answer[1:], flush)
		}
	}
	return nil
}

// addFetched compiles a source from another server. It keeps the script unless there has been a later flush.
func (c *scriptCache) addFetched(source []byte, askedAfter scriptFlush) *script.Script {
	s, err := c.compile(source)
	if err != nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.flushes.last == askedAfter {
		c.loaded.add(s)
	}
	return s
}

// askAll asks the other servers at once, until ctx ends. The answer of one that has given none is nil.
func (c *scriptCache) askAll(ctx context.Context, ask func(address string) ([]byte, error)) (<-chan []byte, int) {
	if c.o.Peers == nil || ctx.Err() != nil {
		return nil, 0
	}
	peers := c.o.Peers()
	answers := make(chan []byte, len(peers))
	for _, address := range peers {
		go func() {
			answer, err := ask(address)
			for errors.Is(err, kv.ErrBusy) && wait.Sleep(ctx, busyPause) {
				answer, err = ask(address)
			}
			answers <- answer
		}()
	}
	return answers, len(peers)
}
