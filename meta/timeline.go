package meta

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
)

// recordMetaEvents adds the elections and failures of meta servers to the timeline while this server leads. No command
// of the catalog results from them, so nothing else would record them.
func (s *Server) recordMetaEvents(ctx context.Context) {
	var recordedTerm uint64
	missingSince := map[uint64]time.Time{}
	for wait.Sleep(ctx, memberInterval) {
		alive := s.metasAlive(missingSince)
		leader, term := s.group.Leader()
		if leader != s.replicaID || len(s.group.Members()) < 2 {
			continue
		}
		elected := ""
		if term != recordedTerm {
			elected = s.self.RPCAddress
		}
		if err := s.proposeMetaEvents(ctx, elected, alive); err != nil {
			s.log.WithError(err).Debug("cannot record the events of the meta servers")
			continue
		}
		recordedTerm = term
	}
}

// metasAlive reports by address whether each voting meta server responds. It omits a server that has been missing only
// briefly, as all are just after a start. It keeps missingSince up to date, by replica id.
func (s *Server) metasAlive(missingSince map[uint64]time.Time) map[string]bool {
	heard, alive := s.metasHeard(s.gossip.Members()), map[string]bool{}
	for id, m := range s.group.State().LiveMetas() {
		_, responds := heard[id]
		since, wasMissing := missingSince[id]
		switch {
		case m.State != catalog.MetaVoting:
		case responds:
			delete(missingSince, id)
			alive[s.metaAddress(id)] = true
		case !wasMissing:
			missingSince[id] = time.Now()
		case time.Since(since) > s.cfg.Meta.SuspectAfter:
			alive[s.metaAddress(id)] = false
		}
	}
	return alive
}

func (s *Server) proposeMetaEvents(ctx context.Context, elected string, alive map[string]bool) error {
	c := events.OfMetas(s.group.State(), elected, alive, s.clock.Now())
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	_, err := s.group.Propose(ctx, c)
	return err
}
