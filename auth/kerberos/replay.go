package kerberos

import (
	"crypto/sha256"
	"errors"
	"sync"
	"time"
)

// maxRemembered bounds a generation of the replay cache, to about 50 MB. It admits 1,600 new
// connections a second; only those with a valid ticket count.
const maxRemembered = 1_000_000

var (
	errReplay  = errors.New("the ticket's authenticator has been used before")
	errTooMany = errors.New("the Kerberos replay cache is full: too many tickets were presented in the last few minutes")
)

// replayCache remembers authenticators for as long as their time could be accepted, which is
// 2*maxSkew at most. It keeps two generations of that age. The library's own cache is not used because it
// is global, starts a goroutine that never ends, and lets two concurrent uses pass.
type replayCache struct {
	mu                sync.Mutex
	since             time.Time // when current was begun
	current, previous map[[sha256.Size]byte]struct{}
}

// use notes an encrypted authenticator, and fails if it is not new.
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
	case len(c.current) >= maxRemembered:
		return errTooMany
	}
	c.current[sum] = struct{}{}
	return nil
}
