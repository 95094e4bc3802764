package api

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// permitLifetime is how long a server that was permitted to stop counts as stopped, unless it restarts earlier. It
// covers the time from the end of a stop hook until the server's absence is noticed. It is shorter than the default
// wait of `arion meta drain`, so that the permit of a server that never stopped does not make another hook fail.
const permitLifetime = 20 * time.Second

// stopPermits records the servers whose stop hooks have been allowed to end. Without it, two hooks that run at the
// same time would each count on the other's server for the quorum.
//
// Only the leader knows the permits. A new leader grants none while it is young, which gives the holders of its
// predecessor's permits the time to stop.
type stopPermits struct {
	mu    sync.Mutex // held from the check of the quorums until the permit is recorded
	nodes permits[int64]
	metas permits[uint64] // by replica id
}

// permits has at most one entry for each server. Expired entries are removed when a permit is granted.
type permits[ID comparable] map[ID]permit

type permit struct {
	granted time.Time
	boot    int64 // of the process that may stop
}

func (p permit) expired(now time.Time) bool { return now.Sub(p.granted).Abs() >= permitLifetime }

// holds reports whether a server has a valid permit. boot is its latest known start, or 0.
func (all permits[ID]) holds(id ID, boot int64, now time.Time) bool {
	p, found := all[id]
	return found && boot <= p.boot && !p.expired(now)
}

func (all *permits[ID]) grant(id ID, boot int64, now time.Time) {
	valid := permits[ID]{}
	for other, p := range *all {
		if !p.expired(now) {
			valid[other] = p
		}
	}
	if boot == 0 { // unknown, so a restart cannot be recognised
		boot = math.MaxInt64
	}
	valid[id] = permit{granted: now, boot: boot}
	*all = valid
}

// PermitStop lists the raft groups that need the named replica server or meta server for their quorum. Unless
// waiting could resolve one of these needs, the server gets a permit to stop, and no quorum counts on it for
// permitLifetime. Calling PermitStop again renews the permit.
func (s *Service) PermitStop(ctx context.Context, state *catalog.State, name string) ([]ops.Need, error) {
	members := s.Group.Members()
	isNamed := func(id uint64) bool { return s.Address(id) == name || s.Advertised(s.Address(id)) == name }
	if at := slices.IndexFunc(members, isNamed); at >= 0 {
		return s.permitMeta(ctx, members, members[at])
	}
	n, err := s.NodeKnownAs(state, name)
	if err != nil {
		return nil, err
	}
	s.permits.mu.Lock()
	defer s.permits.mu.Unlock()
	needs, err := s.needsLocked(state, n)
	if err == nil && ops.Blocking(needs) == nil {
		s.permits.nodes.grant(n.ID, n.Boot, s.Now())
	}
	return needs, err
}

// stoppingLocked returns the replica servers that hold a permit.
func (s *Service) stoppingLocked(state *catalog.State) (ids []int64) {
	for id := range s.permits.nodes {
		if n := state.Node(id); n != nil && s.permits.nodes.holds(id, n.Boot, s.Now()) {
			ids = append(ids, id)
		}
	}
	return ids
}

// permitMeta is PermitStop for a meta server. It does not check whether the other members have caught up; the
// caller has done that.
func (s *Service) permitMeta(ctx context.Context, members []uint64, self uint64) ([]ops.Need, error) {
	if len(members) > 1 && s.Tracker.Young() {
		return nil, ErrYoung
	}
	statuses := s.probeMetas(ctx, presentTimeout, members)
	s.permits.mu.Lock()
	defer s.permits.mu.Unlock()
	group := ops.Group{Name: ops.MetaGroup, Wanted: len(members)}
	var ownBoot int64
	for i, id := range members {
		var boot int64
		if statuses[i] != nil && statuses[i].Node != nil {
			boot = statuses[i].Node.Boot
		}
		voter := ops.Voter{ID: int64(id)}
		switch addr := s.Advertised(s.Address(id)); {
		case id == self:
			voter.Node, ownBoot = addr, boot
		case s.permits.metas.holds(id, boot, s.Now()):
			voter.Trouble = addr + " is about to stop"
		case statuses[i] == nil:
			voter.Trouble = addr + " does not respond"
		default:
			voter.CaughtUp = true
		}
		group.Voters = append(group.Voters, voter)
	}
	needs := group.Needs()
	if ops.Blocking(needs) == nil {
		s.permits.metas.grant(self, ownBoot, s.Now())
	}
	return needs, nil
}
