package host

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

const (
	// lastingShortage is how long file descriptors must be short before the node should lead no more.
	lastingShortage = 3 * time.Second
	// shortageOver is how long they must be available to end a shortage. Connections that come and go free one now and
	// then, which does not help the next client.
	shortageOver = 10 * time.Second
)

// OutOfDescriptors returns a check for Options.Troubles that fails while the process keeps lacking file descriptors.
// Raft's connections still work then, so nothing else would move the leaders to servers that clients can connect to.
func OutOfDescriptors() func() error {
	var s shortage
	return func() error {
		f, err := os.Open(os.DevNull)
		if err == nil {
			f.Close()
		}
		return s.observe(err, time.Now())
	}
}

// shortage is a series of failures to get a file descriptor.
type shortage struct{ first, last time.Time }

// observe takes the result of an attempt to open a file, and returns an error during a lasting shortage.
func (s *shortage) observe(err error, now time.Time) error {
	if now.Sub(s.last) >= shortageOver {
		s.first = now
	}
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		s.last = now
	}
	if lasted := s.last.Sub(s.first); lasted >= lastingShortage {
		return fmt.Errorf("the process has been out of file descriptors for %v; raise its limit on open files",
			lasted.Round(time.Second))
	}
	return nil
}
