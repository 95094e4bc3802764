package redis

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// An HSCAN cursor must be a number, which is too small to hold a field name. The server that issues a cursor
// therefore stores the field name, and other servers ask that server for it. If the name is no longer
// available, the scan restarts from the beginning. Fields may then be returned twice, which Redis allows, but
// no field is missed.
//
//	cursor:  tableTag, or 0 │ 29 bits of a serial number, not all 0 │ 10 bits of the hash of the server's address
//	request: cursor u64 │ hash of the key u64
//
// A cursor has 53 bits, so that a JavaScript number can represent it exactly.
const (
	cursorBits, serverBits = 53, 10
	tagShift               = cursorBits - tableTagBits

	cursorTopic = "redis find cursor"
	// askTimeout is the timeout for looking up a cursor on the server that issued it.
	askTimeout = 2 * time.Second
	// maxCursorBytes is the size limit for each of the two generations of stored cursors.
	maxCursorBytes = 16 << 20
)

// cursors maps HSCAN cursors to the field names at which the scans continue.
type cursors struct {
	o      *Options
	serial atomic.Uint64

	mu            sync.Mutex
	recent, older map[cursorID][]byte
	bytes         int // size of recent
}

// cursorID identifies a stored cursor. It includes a hash of the key, so that a cursor for one key cannot be
// used with another.
type cursorID struct{ cursor, keyHash uint64 }

func (c *cursors) init(o *Options) {
	c.o = o
	c.serial.Store(uint64(rand.Uint32())) // avoid collisions with the cursors of other servers and earlier runs
}

func serverOf(address string) uint64 { return xxhash.Sum64String(address) % (1 << serverBits) }

// cursorFits reports whether cursor could have been issued for the given table. The table is 0, meaning
// unknown, for a scan inside MULTI.
func cursorFits(cursor uint64, table int32) bool {
	tag := cursor >> tagShift
	return table == 0 || tag == 0 || tag == tableTag(table)
}

// add stores the field name at which a scan of key continues, and returns a new cursor for it.
func (c *cursors) add(table int32, key, name []byte) uint64 {
	const overhead = 64
	serial := 1 + c.serial.Add(1)%(1<<(tagShift-serverBits)-1)
	cursor := tableTag(table)<<tagShift | serial<<serverBits | serverOf(c.o.Self)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || c.bytes > maxCursorBytes {
		c.recent, c.older, c.bytes = map[cursorID][]byte{}, c.recent, 0
	}
	c.recent[cursorID{cursor, xxhash.Sum64(key)}] = bytes.Clone(name)
	c.bytes += overhead + len(name)
	return cursor
}

// find returns the field name at which a scan continues, or nil to start from the beginning. It may block
// while it asks another server.
func (c *cursors) find(key []byte, cursor uint64) []byte {
	if cursor == 0 {
		return nil
	}
	id := cursorID{cursor, xxhash.Sum64(key)}
	if name := c.remembered(id); name != nil || c.o.Peers == nil {
		return name
	}
	return c.ask(id)
}

func (c *cursors) remembered(id cursorID) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if name, ok := c.recent[id]; ok {
		return name
	}
	return c.older[id]
}

// ask looks up a cursor on the other servers whose address hash matches the cursor. There is rarely more than
// one.
func (c *cursors) ask(id cursorID) []byte {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	question := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, id.cursor), id.keyHash)
	for _, address := range c.o.Peers() {
		if serverOf(address) != id.cursor%(1<<serverBits) {
			continue
		}
		if name, err := c.o.Router.Ask(ctx, address, cursorTopic, question); err == nil && len(name) > 0 {
			return name
		}
	}
	return nil
}

// answer handles a cursor lookup that another server sent with ask.
func (c *cursors) answer(question []byte) []byte {
	if len(question) != 16 {
		return nil
	}
	return c.remembered(cursorID{binary.BigEndian.Uint64(question), binary.BigEndian.Uint64(question[8:])})
}
