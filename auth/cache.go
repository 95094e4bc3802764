package auth

import "sync"

// cache is a map of bounded size that is safe for concurrent use. It drops all entries when it is full, so it
// must only hold values that can be recomputed. The zero value is an empty cache.
type cache[K comparable, V any] struct {
	mu      sync.RWMutex
	entries map[K]V
}

func (c *cache[K, V]) get(key K) V {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.entries[key]
}

func (c *cache[K, V]) put(key K, value V, limit int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil || len(c.entries) >= limit {
		c.entries = map[K]V{}
	}
	c.entries[key] = value
}
