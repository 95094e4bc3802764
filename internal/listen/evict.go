package listen

import (
	"time"

	"github.com/arionkv/arion/internal/admission"
)

const (
	// restingAfter is how long a connection must have been idle before it may be evicted.
	restingAfter = time.Second
	// evictionSample bounds the connections examined for each newcomer, since the search runs in
	// the accept loop with the server's mutex held. Go's map order varies the sample.
	evictionSample = 64
)

// enter admits a connection. At the connection limit it evicts an idle one if it can, so that idle
// clients cannot lock an operator out.
func (s *Server) enter(c *conn) error {
	err := s.limit.Enter(c.nc)
	if err == nil {
		return nil
	}
	resting := s.takeResting(c)
	if resting == nil {
		return err
	}
	s.limit.Replace(c.nc)
	resting.current().Abort(MadeRoom)
	return nil
}

// takeResting picks a connection to evict in favour of c, or returns nil. It takes the longest idle one
// in a sample, considering only c's own address and addresses with more connections. A flood from
// one address therefore cannot displace lighter users.
func (s *Server) takeResting(c *conn) (found *conn) {
	from := admission.AddressOf(c.nc)
	least := s.limit.From(from)
	longest := restingAfter
	s.mu.Lock()
	defer s.mu.Unlock()
	left := evictionSample
	for other := range s.conns {
		if left--; left < 0 {
			break
		}
		if a := admission.AddressOf(other.nc); a != from && s.limit.From(a) <= least {
			continue
		}
		if rest := other.current().Resting(); rest > longest {
			found, longest = other, rest
		}
	}
	delete(s.conns, found) // it takes a moment to end, and must not make room twice
	return found
}
