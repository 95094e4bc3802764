package host

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

const (
	// lastingShortage is how long a shortage of file descriptors must last before the node gives up leadership.
	lastingShortage = 3 * time.Second
	// shortageOver is how long file descriptors must be available before a shortage is considered over. Closing
	// connections occasionally free a descriptor, but that does not help the next client.
	shortageOver = 10 * time.Second
)

// OutOfDescriptors returns a check for Options.Troubles that fails while the process is persistently out of
// file descriptors. Existing raft connections keep working in that state, so nothing else would move
// leadership to servers that clients can connect to.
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

// shortage tracks a series of failures to allocate a file descriptor.
type shortage struct{ first, last time.Time }

// observe records the result of an attempt to open a file, and returns an error if the shortage is
// persistent.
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
