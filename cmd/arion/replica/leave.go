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
	// resignTime limits how long a stopping server waits for other replicas to take over leadership of its
	// shards.
	resignTime = time.Second
	resignPoll = 10 * time.Millisecond
)

// peers returns the addresses of the other live replica servers.
func (s *Server) peers() []string { return slices.Sorted(maps.Values(s.others())) }

// redirectClients is the first step of a graceful shutdown. Pegasus's Python, Go and Node clients discover a new
// leader only through the old leader, and Oxia clients fail until they are notified of the new leader. If any
// such clients have connected recently, the server therefore transfers leadership while its port is still open,
// and keeps serving for a few seconds.
func (s *Server) redirectClients(ctx context.Context) {
	routed, connected := s.records.HasRoutedClients(), s.ordered.HasClients()
	if !routed && !connected {
		return
	}
	leaders := s.counting((*host.Replica).Leading)
	led := leaders()
	s.raft.SetUnfit(true) // keep leadership from being transferred back to this server
	s.host.Each(func(_, _ int32, r *host.Replica) { r.Reconsider() })
	for end := time.Now().Add(resignTime); leaders() > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		wait.Sleep(ctx, resignPoll)
	}
	if led > 0 && leaders() >= led {
		return // no other server took over, so clients cannot be redirected
	}
	s.log.Info("redirecting clients to the new leaders before closing the port")
	var fronts sync.WaitGroup
	if connected {
		fronts.Go(func() { s.ordered.SendClientsAway(ctx) })
	}
	if routed {
		s.records.SendClientsAway(ctx)
		s.records.HandOverScans(ctx) // hand over scans now, so that clients can resume them while the port is closing
	}
	fronts.Wait()
}
