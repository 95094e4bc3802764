package kerberos

import (
	"crypto/sha256"
	"errors"
	"sync"
	"time"
)

// maxReplayEntries limits the entries in one generation of the replay cache, which then takes about 50 MB. This
// allows 1,600 new connections per second. Only connections with a valid ticket add an entry.
const maxReplayEntries = 1_000_000

var (
	errReplay  = errors.New("the ticket's authenticator has been used before")
	errTooMany = errors.New("the Kerberos replay cache is full: too many tickets were presented in the last few minutes")
)

// replayCache records authenticators for as long as their timestamps could be accepted, which is at most
// 2*maxSkew. It keeps two generations, each of which covers that period. The cache in gokrb5 is not used
// because it is global, starts a goroutine that never exits, and accepts two concurrent uses of the same
// authenticator.
type replayCache struct {
	mu                sync.Mutex
	since             time.Time // when the current generation started
	current, previous map[[sha256.Size]byte]struct{}
}

// use records an encrypted authenticator. It fails if the authenticator has been used before or the cache is
// full.
func (c *replayCache) use(authenticator []byte, now time.Time) error {
	sum := sha256.Sum256(authenticator)
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.since) > 2*maxSkew {
		c.since, c.previous, c.current = now, c.current, map[[sha256.Size]byte]struct{}{}
	}
	_, lately := c.current[sum]
	_, earlier := c.previous[sum]
	switch {
	case lately || earlier:
		return errReplay
	case len(c.current) >= maxReplayEntries:
		return errTooMany
	}
	c.current[sum] = struct{}{}
	return nil
}
