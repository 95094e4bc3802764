package route

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
)

// Meta servers can be replaced one by one while a client runs and has nothing to ask them. Every
// server tells where they are now, so the client asks meta and replica servers alike: soon after its
// start, whenever a meta server fails, and at long intervals.

const (
	// learnGap is the least time between two rounds of questions, and learnEvery the most.
	learnGap   = time.Second
	learnEvery = 10 * time.Minute
	// learnTimeout bounds the wait for the servers that are asked together.
	learnTimeout = time.Second
	// maxServers bounds the replica servers that are remembered, and serversAsked those of a round.
	maxServers   = 32
	serversAsked = 3
)

// Follow keeps the set up to date until ctx ends.
func (m *Metas) Follow(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(learnGap):
		}
		m.Learn(ctx)
		pause := learnEvery
		if m.recheck(ctx) {
			pause = recheckEvery
		}
		select {
		case <-ctx.Done():
		case <-m.trouble:
		case <-time.After(pause):
		}
	}
}

func (m *Metas) troubled() {
	select {
	case m.trouble <- struct{}{}:
	default:
	}
}

// Learn asks for the present meta servers, adds them to the set, and returns those that answer. It
// returns nil if no server tells, as those of Apache Pegasus and of earlier releases do not.
//
// An address is added only once the server there has named the same cluster. From behind a tunnel or
// a NAT it may lead to another one.
func (m *Metas) Learn(ctx context.Context) []string {
	m.mu.Lock()
	servers := slices.Clone(m.servers)
	m.mu.Unlock()
	asked := m.order()
	if slices.ContainsFunc(asked, func(addr string) bool { return strings.HasPrefix(addr, mux.Local) }) {
		return nil // a client of a local socket has no rights elsewhere
	}
	told := m.ask(ctx, asked)
	var named []string
	for _, r := range told {
		named = append(named, r.Metas...)
	}
	nodesAnswer := false
	if len(told) < len(asked) {
		rand.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		for _, r := range m.ask(ctx, servers[:min(len(servers), serversAsked)]) {
			nodesAnswer = true
			named = append(named, r.Metas...)
		}
	}
	slices.Sort(named)
	named = slices.Compact(named)
	named = named[:min(len(named), maxMetas)]
	found := m.ask(ctx, slices.DeleteFunc(slices.Clone(named), func(addr string) bool { return slices.Contains(asked, addr) }))
	members := slices.DeleteFunc(slices.Clone(named), func(addr string) bool { return told[addr] == nil && found[addr] == nil })
	if len(members) == 0 {
		if len(told) == 0 && ctx.Err() == nil {
			m.followSuccessor(nodesAnswer)
		}
		return nil
	}
	m.adopt(members, named, len(told) == 0)
	return members
}

// adopt adds members to the set, and forgets the learnt addresses that are no longer named. lost says
// that none of the set has answered, so that a member is to be asked first.
func (m *Metas) adopt(members, named []string, lost bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, next := m.addrs[m.first], slices.Clone(m.addrs[:m.given])
	for _, addr := range named {
		if (slices.Contains(members, addr) || slices.Contains(m.addrs, addr)) && !slices.Contains(next, addr) {
			next = append(next, addr)
		}
	}
	if lost || !slices.Contains(next, first) {
		first = members[0]
	}
	m.addrs, m.first = next, slices.Index(next, first)
}

// ask puts the question to servers in parallel, and returns the answers from this client's cluster by
// address.
func (m *Metas) ask(ctx context.Context, addrs []string) map[string]*arion.MetasResponse {
	ctx, cancel := context.WithTimeout(ctx, learnTimeout)
	defer cancel()
	request, answers := encode(ctx, frame.RPCArionMetas, arion.NewMetasRequest()), make([]arion.MetasResponse, len(addrs))
	var calls sync.WaitGroup
	for i, addr := range addrs {
		calls.Go(func() {
			if reply, err := m.pool.Call(ctx, addr, request); err != nil || !reply.OK() || wire.Decode(reply.Body, &answers[i]) != nil {
				answers[i].ClusterID = 0
			}
		})
	}
	calls.Wait()
	for i, addr := range addrs {
		if answers[i].ClusterID != 0 { // the server may have joined its cluster, or got its first node
			m.Admit(addr, &answers[i])
		}
	}
	m.Settle()
	m.mu.Lock()
	defer m.mu.Unlock()
	told := map[string]*arion.MetasResponse{}
	for i, addr := range addrs {
		r := &answers[i]
		if r.ClusterID != 0 && r.ClusterID == m.cluster {
			told[addr] = r
			m.noteServersLocked(r.Servers...)
		}
	}
	return told
}

// noteLeaders remembers the replica servers of a routing reply.
func (m *Metas) noteLeaders(r *admin.QueryCfgResponse) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range r.Partitions[:min(len(r.Partitions), maxServers)] {
		if leader := AddressOf(p.Primary, p.HpPrimary); leader != "" {
			m.noteServersLocked(leader)
		}
	}
}

// noteServersLocked keeps the servers that were named last.
func (m *Metas) noteServersLocked(addrs ...string) {
	for _, addr := range addrs[:min(len(addrs), maxServers)] {
		m.servers = append(slices.DeleteFunc(m.servers, func(known string) bool { return known == addr }), addr)
	}
	m.servers = m.servers[max(0, len(m.servers)-maxServers):]
}
