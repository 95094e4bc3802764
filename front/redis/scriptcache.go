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

// Behind a load balancer, a client may load a script on one server and call it on another. A server that
// receives an unknown digest therefore asks the other servers for the source. Scripts are not persisted,
// because clients reload a script when they get NOSCRIPT.
const (
	// A findScriptTopic request contains the sender's last flush and a digest.
	findScriptTopic   = "redis find script since flush"
	flushScriptsTopic = "redis flush scripts"
	// maxScriptBytes is the size limit for each generation of cached scripts.
	maxScriptBytes = 8 << 20
	// busyPause is the delay before retrying a request to a busy server.
	busyPause = 20 * time.Millisecond
)

// scriptCache caches the compiled scripts on one server.
type scriptCache struct {
	o         *Options
	compiling sync.Mutex // only one script is compiled at a time, to limit memory use

	mu sync.Mutex
	// Scripts from SCRIPT LOAD and from EVAL are cached separately, so that a client that keeps sending new
	// scripts with EVAL cannot evict the loaded ones.
	loaded, evaluated scriptGenerations
	// Relayed scripts are cached only to avoid recompiling them. They cannot be called by digest, because a
	// call that was relayed during a flush must not load its script again.
	relayed scriptGenerations
	flushes flushHistory
}

// scriptGenerations is a two-generation cache that evicts the least recently used scripts.
type scriptGenerations struct {
	recent, older map[string]*script.Script
	bytes         int // size of recent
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
		return append([]byte{1}, s.Source...) // the marker byte distinguishes an empty source from a miss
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

// compile returns the compiled script for source, from the cache if possible.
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

// add compiles source, unless it is already cached, and stores the script in the given cache, which must belong
// to c.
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

// find returns the script with the given lower-case digest, asking the other servers if necessary. It returns
// nil if no server has the script.
func (c *scriptCache) find(ctx context.Context, digest string) *script.Script {
	if s := c.known(digest); s != nil || len(digest) != 2*sha1.Size {
		return s
	}
	flush := c.lastFlush()
	answers, count := c.askAll(ctx, func(address string) ([]byte, error) {
		return c.o.Router.Ask(ctx, address, findScriptTopic, append(flush.encode(), digest...))
	})
	for range count {
		if answer := <-answers; len(answer) > 0 {
			return c.addFetched(answer[1:], flush)
		}
	}
	return nil
}

// addFetched compiles a script whose source was fetched from another server. The second argument is the most
// recent SCRIPT FLUSH at the time of the fetch. The script is cached only if there has been no flush since then.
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

// askAll calls ask for all other servers concurrently, retrying busy servers until ctx is done. It returns a
// channel of replies and the number of servers. A server that fails to reply yields nil.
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
