package aerospike

import (
	"sync"

	"github.com/arionkv/arion/front/aerospike/ael"
)

const (
	// textCacheBytes is the memory limit of a textCache.
	textCacheBytes = 16 << 20
	// textOverhead is the approximate memory used by a cache entry or a condition, excluding its strings.
	textOverhead = 256
)

type textKey struct {
	text  string
	use   ael.Use
	level int32
}

// compiledText is the result of a compilation. Errors are cached too, because every row of a batch may
// contain the same invalid expression.
type compiledText struct {
	program *ael.Program
	err     error
}

// A textCache caches recently compiled AEL expressions in two generations. When the young generation is full,
// it replaces the old generation. An entry that is found in the old generation is copied to the young one.
// The zero textCache is ready to use.
type textCache struct {
	mu         sync.RWMutex
	young, old map[textKey]compiledText
	youngBytes int
}

func (c *textCache) get(text []byte, use ael.Use, level int32) (compiledText, bool) {
	c.mu.RLock()
	found, ok := c.young[textKey{string(text), use, level}]
	if ok {
		c.mu.RUnlock()
		return found, true
	}
	found, ok = c.old[textKey{string(text), use, level}]
	c.mu.RUnlock()
	if ok {
		c.put(textKey{string(text), use, level}, found)
	}
	return found, ok
}

func (c *textCache) put(key textKey, value compiledText) {
	size := textOverhead + len(key.text)
	if p := value.program; p != nil {
		size += len(p.Expression)
		for _, condition := range p.Conditions {
			size += textOverhead + len(condition.Value) + len(condition.Index.Context) + len(condition.Index.Expression)
		}
	}
	if size > textCacheBytes/2 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.young == nil || c.youngBytes+size > textCacheBytes/2 {
		c.old, c.young = c.young, map[textKey]compiledText{}
		c.youngBytes = 0
	}
	c.young[key] = value
	c.youngBytes += size
}
