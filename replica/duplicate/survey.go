package duplicate

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
)

// A client stays connected to its cluster for as long as that cluster responds, even if the configured
// addresses now point to a different one. To detect this, a survey periodically asks each address for its
// cluster ID, always over new connections.

const (
	surveyEvery   = 3 * time.Second
	surveyTimeout = 5 * time.Second
)

// A survey records which clusters responded at the configured addresses of a duplication.
type survey struct {
	addresses int           // number of configured addresses
	answers   map[int64]int // number of responding addresses per cluster ID
	nodeless  map[int64]bool
}

// majority returns the ID of the cluster that responded at more than half of the addresses, or 0 if there is
// none.
func (s survey) majority() int64 {
	for id, count := range s.answers {
		if 2*count > s.addresses {
			return id
		}
	}
	return 0
}

var errSeveralClusters = stopped("the configured addresses belong to several clusters; use dup move to specify the " +
	"meta servers of one cluster")

// choose returns the cluster to connect to. The known parameter is the cluster that the sender has used so far.
// The returned ID is 0 if the sender has no such cluster and the survey found none.
func (s survey) choose(known metaGroup) (metaGroup, error) {
	switch id := s.majority(); {
	case known.cluster != 0:
		return known, nil
	case id != 0:
		return metaGroup{cluster: id}, nil
	case len(s.answers) > 1:
		return known, errSeveralClusters
	}
	for id := range s.answers {
		return metaGroup{cluster: id}, nil
	}
	return known, nil
}

// check returns an error if the addresses point to a cluster other than the duplication's,
// whose ID the caller passes in. Either cluster could be the correct one: an operator may have redirected the
// addresses, or an unrelated cluster may have taken them over.
//
// A cluster without nodes is ignored, because it may just be the destination's meta servers restarted with
// empty directories.
func (s survey) check(used int64, addresses []string) error {
	id := s.majority()
	if id == 0 || id == used || s.nodeless[id] {
		return nil
	}
	return errOtherCluster(addresses, id, used)
}

func errOtherCluster(addresses []string, found, own int64) error {
	return stopped("%s now points to cluster %d, but the duplication belongs to cluster %d; correct the address, or run "+
		"dup move with the addresses of the cluster that should receive the changes",
		strings.Join(addresses, ","), found, own)
}

// takeSurvey queries all addresses in parallel. It returns early once one cluster has responded at a majority
// of them.
func takeSurvey(ctx context.Context, addresses []string, options []client.Option) survey {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	replies := make(chan *arion.MetasResponse, len(addresses))
	for _, addr := range addresses {
		calls.Go(func() { replies <- identify(ctx, addr, options) })
	}
	s := survey{addresses: len(addresses), answers: map[int64]int{}, nodeless: map[int64]bool{}}
	for range addresses {
		if reply := <-replies; reply != nil && reply.ClusterID != 0 {
			s.answers[reply.ClusterID]++
			s.nodeless[reply.ClusterID] = len(reply.Servers) == 0
		}
		if s.majority() != 0 {
			break
		}
	}
	return s
}

// identify asks the server at addr for its cluster's identity. It returns nil if the call fails.
func identify(ctx context.Context, addr string, options []client.Option) *arion.MetasResponse {
	c, err := client.Open(ctx, []string{addr}, options...)
	if err != nil {
		return nil
	}
	defer c.Close()
	reply := arion.NewMetasResponse()
	if toolapi.Of(c).NodeCall(ctx, addr, frame.RPCArionMetas, arion.NewMetasRequest(), reply) != nil {
		return nil
	}
	return reply
}

// A surveyor repeats a survey in the background. It is safe for concurrent use.
type surveyor struct {
	wake chan struct{}

	mu     sync.Mutex
	latest *round // nil until the first round has finished
	next   *round // the round that has not started yet
}

// A round is one run of a survey. Its result is valid once done is closed.
type round struct {
	done   chan struct{}
	result survey
}

func newSurveyor() *surveyor {
	return &surveyor{wake: make(chan struct{}, 1), next: &round{done: make(chan struct{})}}
}

// run calls take at intervals of surveyEvery, and on demand, until ctx is done.
func (s *surveyor) run(ctx context.Context, take func(context.Context) survey) {
	for ctx.Err() == nil {
		s.mu.Lock()
		current := s.next
		s.next = &round{done: make(chan struct{})}
		s.mu.Unlock()
		current.result = take(ctx)
		s.mu.Lock()
		s.latest = current
		s.mu.Unlock()
		close(current.done)
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-time.After(surveyEvery):
		}
	}
}

// result returns the latest survey. If fresh is set or no survey has finished yet, it waits for a survey that
// starts after this call.
func (s *surveyor) result(ctx context.Context, fresh bool) (survey, error) {
	s.mu.Lock()
	latest, next := s.latest, s.next
	s.mu.Unlock()
	if latest != nil && !fresh {
		return latest.result, nil
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	select {
	case <-next.done:
		return next.result, nil
	case <-ctx.Done():
		return survey{}, context.Cause(ctx)
	}
}
