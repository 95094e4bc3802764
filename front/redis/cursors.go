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

// A cursor of HSCAN must be a number, and the name of a field does not fit into one. So the server that
// gives a cursor remembers the name, and the others ask that server for it. If it no longer knows, the scan
// begins again: fields may be repeated, as Redis allows, but none is missed.
//
//	cursor:   tableTag, or 0 │ 29 bits of a serial number, not all 0 │ 10 bits of the hash of the server's address
//	question: cursor u64 │ hash of the key u64
//
// With 53 bits, a cursor is exact as a number of JavaScript.
const (
	cursorBits, serverBits = 53, 10
	tagShift               = cursorBits - tableTagBits

	cursorTopic = "redis find cursor"
	// askTimeout bounds the wait for the server that has given a cursor.
	askTimeout = 2 * time.Second
	// maxCursorBytes bounds each of the two generations of cursors.
	maxCursorBytes = 16 << 20
)

// cursors remembers where the scans of large hashes go on.
type cursors struct {
	o      *Options
	serial atomic.Uint64

	mu            sync.Mutex
	recent, older map[cursorID][]byte
	bytes         int // of recent
}

// cursorID keeps the cursor of one key from being used with another.
type cursorID struct{ cursor, keyHash uint64 }

func (c *cursors) init(o *Options) {
	c.o = o
	c.serial.Store(uint64(rand.Uint32())) // apart from the cursors of other servers and earlier runs
}

func serverOf(address string) uint64 { return xxhash.Sum64String(address) % (1 << serverBits) }

// cursorFits reports whether a cursor may be from a table. The table of a scan within MULTI is not known, and is 0.
func cursorFits(cursor uint64, table int32) bool {
	tag := cursor >> tagShift
	return table == 0 || tag == 0 || tag == tableTag(table)
}

// add returns the cursor for going on at a name.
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

// find returns the name at which a scan goes on, or nothing for the beginning. It may wait for another server.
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

// ask asks the servers that may have given a cursor. That is seldom more than one.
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

// answer is the other side of ask.
func (c *cursors) answer(question []byte) []byte {
	if len(question) != 16 {
		return nil
	}
	return c.remembered(cursorID{binary.BigEndian.Uint64(question), binary.BigEndian.Uint64(question[8:])})
}
