package redis

import (
	"bytes"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// maxCursorBytes bounds each of the two generations of cursors.
const maxCursorBytes = 16 << 20

// cursors remembers where the scans of large hashes go on. A cursor of HSCAN must be a number, and the
// name of a field does not fit into one. It is a digest of key and name, so all servers give the same.
// With one that this server does not know, the scan begins again: fields may be repeated, as Redis
// allows, but none is missed.
type cursors struct {
	mu            sync.Mutex
	recent, older map[uint64][]byte
	bytes         int // of recent
}

// cursorOf is not 0, and is exact as a number of JavaScript.
func cursorOf(key, name []byte) uint64 { return (xxhash.Sum64(key)*31+xxhash.Sum64(name))>>11 | 1 }

// add returns the cursor for going on at a name.
func (c *cursors) add(key, name []byte) uint64 {
	const overhead = 64
	cursor := cursorOf(key, name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || c.bytes > maxCursorBytes {
		c.recent, c.older, c.bytes = map[uint64][]byte{}, c.recent, 0
	}
	c.recent[cursor] = bytes.Clone(name)
	c.bytes += overhead + len(name)
	return cursor
}

// find returns the name at which a scan goes on, or nil for the beginning.
func (c *cursors) find(key []byte, cursor uint64) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	name, ok := c.recent[cursor]
	if !ok {
		name = c.older[cursor]
	}
	if cursorOf(key, name) != cursor { // it belongs to another key
		return nil
	}
	return name
}
