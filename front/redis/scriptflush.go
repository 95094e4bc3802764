package redis

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"
)

// SCRIPT FLUSH reaches the servers at different moments, and misses those that are cut off. A server that has forgotten
// a script must not fetch it back from one that has not. So each request for a script names the asker's last flush,
// and a server that has missed this flush carries it out before it answers.
//
//	flush: random id u64 │ age in nanoseconds u64
const (
	flushLen = 16
	// rememberedFlushes bounds the ids that a server keeps, to recognise concurrent flushes in any order.
	rememberedFlushes = 64
)

// scriptFlush is a moment at which a server had no scripts. The id is 0 for its start, and for a flush through a server
// of an earlier release.
type scriptFlush struct {
	id uint64
	at time.Time
}

// encode sends the age instead of the time, so that the servers' clocks need not agree.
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

// flushHistory has the flushes that a server has carried out.
type flushHistory struct {
	last scriptFlush
	ids  []uint64
}

func (h *flushHistory) add(f scriptFlush) {
	h.last = f
	h.ids = append(h.ids, f.id)
	h.ids = h.ids[max(0, len(h.ids)-rememberedFlushes):]
}

// hasMissed reports whether the server may have scripts from before a flush.
func (h *flushHistory) hasMissed(f scriptFlush) bool {
	return f.id != 0 && !slices.Contains(h.ids, f.id) && h.last.at.Before(f.at)
}

// flush forgets all scripts, also at the other servers that can be reached.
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

// catchUp carries out another server's last flush, if this server has missed it.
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
