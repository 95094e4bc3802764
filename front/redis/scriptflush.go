package redis

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"
)

// SCRIPT FLUSH reaches the servers at different times, and misses servers that are unreachable. A server that
// has flushed a script must not fetch it back from a server that has not. Each request for a script therefore
// includes the sender's last flush. A server that has missed that flush applies it before replying.
//
//	flush: random id u64 │ age in nanoseconds u64
const (
	flushLen = 16
	// rememberedFlushes is the number of flush IDs that a server keeps, so that it recognises concurrent
	// flushes in whatever order they arrive.
	rememberedFlushes = 64
)

// scriptFlush identifies a point in time at which a server's script cache was empty. The id is 0 for server
// startup.
type scriptFlush struct {
	id uint64
	at time.Time
}

// encode encodes the flush for another server. It sends the age instead of the time, so that the servers'
// clocks do not have to agree.
func (f scriptFlush) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, f.id), uint64(time.Since(f.at)))
}

func cutFlush(question []byte) (_ scriptFlush, rest []byte) {
	if len(question) < flushLen {
		return scriptFlush{at: time.Now()}, nil
	}
	age := time.Duration(binary.BigEndian.Uint64(question[8:]))
	return scriptFlush{id: binary.BigEndian.Uint64(question), at: time.Now().Add(-age)}, question[flushLen:]
}

// flushHistory records the flushes that a server has applied.
type flushHistory struct {
	last scriptFlush
	ids  []uint64
}

func (h *flushHistory) add(f scriptFlush) {
	h.last = f
	h.ids = append(h.ids, f.id)
	h.ids = h.ids[max(0, len(h.ids)-rememberedFlushes):]
}

// hasMissed reports whether the server has missed flush f, and may therefore still have scripts from before
// it.
func (h *flushHistory) hasMissed(f scriptFlush) bool {
	return f.id != 0 && !slices.Contains(h.ids, f.id) && h.last.at.Before(f.at)
}

// flush removes all cached scripts on this server and on all other reachable servers.
func (c *scriptCache) flush(ctx context.Context) {
	flush := scriptFlush{id: rand.Uint64() | 1, at: time.Now()}
	answers, count := c.askAll(ctx, func(address string) ([]byte, error) {
		return c.o.Router.Ask(ctx, address, flushScriptsTopic, flush.encode())
	})
	for range count {
		<-answers
	}
	c.forget(flush)
}

func (c *scriptCache) lastFlush() scriptFlush {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.flushes.last
}

// catchUp applies f, another server's last flush, if this server has missed it.
func (c *scriptCache) catchUp(f scriptFlush) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.flushes.hasMissed(f) {
		c.forgetLocked(f)
	}
}

func (c *scriptCache) forget(f scriptFlush) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked(f)
}

func (c *scriptCache) forgetLocked(f scriptFlush) {
	c.loaded, c.evaluated = scriptGenerations{}, scriptGenerations{}
	c.relayed = scriptGenerations{}
	c.flushes.add(f)
}
