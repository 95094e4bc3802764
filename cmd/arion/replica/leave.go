package replica

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/host"
)

const (
	// resignTime bounds the wait for others to take over the leaders of a server that stops.
	resignTime = time.Second
	resignPoll = 10 * time.Millisecond
)

// peers returns the addresses of the other replica servers that are alive.
func (s *Server) peers() []string { return slices.Sorted(maps.Values(s.others())) }

// sendClientsAway is the first step of a planned stop. The clients of Pegasus for Python, Go and Node learn
// of a new leader only from the old one, and those of Oxia fail while they have not heard of it. So if any have
// been here lately, the server gives up its leaders while its port is open, and serves on for some seconds.
func (s *Server) sendClientsAway(ctx context.Context) {
	routed, connected := s.records.HasRoutedClients(), s.ordered.HasClients()
	if !routed && !connected {
		return
	}
	leaders := s.counting((*host.Replica).Leading)
	led := leaders()
	s.raft.SetUnfit(true) // or it could be given leaders again
	s.host.Each(func(_, _ int32, r *host.Replica) { r.Reconsider() })
	for end := time.Now().Add(resignTime); leaders() > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		wait.Sleep(ctx, resignPoll)
	}
	if led > 0 && leaders() >= led {
		return // there is nobody to send them to
	}
	s.log.Info("redirecting clients to the new leaders before closing the port")
	var fronts sync.WaitGroup
	if connected {
		fronts.Go(func() { s.ordered.SendClientsAway(ctx) })
	}
	if routed {
		s.records.SendClientsAway(ctx)
		s.records.HandOverScans(ctx) // now, so that they can be found while the port closes
	}
	fronts.Wait()
}
