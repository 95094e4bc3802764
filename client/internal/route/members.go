package route

import (
	"context"
	"errors"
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

// The meta servers can all be replaced, one by one, while a client is running but has no reason to contact
// them. Every server can report the current meta servers, so the client polls both meta and replica servers:
// soon after it starts, whenever a meta server fails, and otherwise at long intervals.

const (
	// learnGap is the minimum time between two rounds of polling, and learnEvery is the maximum.
	learnGap   = time.Second
	learnEvery = 10 * time.Minute
	// learnTimeout is the timeout for a group of servers that are queried in parallel.
	learnTimeout = time.Second
	// maxServers is the maximum number of replica servers that are cached, and serversAsked the maximum number
	// that are queried in one round.
	maxServers   = 32
	serversAsked = 3
)

// Follow keeps the set of meta servers up to date until ctx is done.
func (m *Metas) Follow(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(learnGap):
		}
		m.Learn(ctx)
		select {
		case <-ctx.Done():
		case <-m.trouble:
		case <-time.After(learnEvery):
		}
	}
}

func (m *Metas) troubled() {
	select {
	case m.trouble <- struct{}{}:
	default:
	}
}

// Learn discovers the current meta servers, adds them to the set, and returns those that respond. It returns
// nil if no server reports them, as is the case with Apache Pegasus.
//
// An address is added only after the server at that address has reported the same cluster ID, because from
// behind a tunnel or a NAT the address may lead to a different cluster.
func (m *Metas) Learn(ctx context.Context) []string {
	m.mu.Lock()
	servers := slices.Clone(m.servers)
	m.mu.Unlock()
	asked := m.order()
	if slices.ContainsFunc(asked, func(addr string) bool { return strings.HasPrefix(addr, mux.Local) }) {
		return nil // a client on a local socket has no rights on other servers
	}
	told := m.ask(ctx, asked)
	var named []string
	for _, r := range told {
		named = append(named, r.Metas...)
	}
	if len(told) < len(asked) {
		rand.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		for _, r := range m.ask(ctx, servers[:min(len(servers), serversAsked)]) {
			named = append(named, r.Metas...)
		}
	}
	slices.Sort(named)
	named = slices.Compact(named)
	named = named[:min(len(named), maxMetas)]
	found := m.ask(ctx, slices.DeleteFunc(slices.Clone(named), func(addr string) bool { return slices.Contains(asked, addr) }))
	members := slices.DeleteFunc(slices.Clone(named), func(addr string) bool { return told[addr] == nil && found[addr] == nil })
	if len(members) == 0 {
		return nil
	}
	m.adopt(members, named, len(told) == 0)
	return members
}

// adopt updates the set of meta servers. The second argument is the cluster's current list of meta servers. adopt
// adds the addresses in the first argument that are in this list, and removes previously discovered addresses that
// are not. The Boolean argument is true if no server in the old set responded. In that case, later calls try
// members[0] first.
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

// ask queries the given servers in parallel for the current meta servers. It returns the replies from this
// client's cluster, keyed by address.
func (m *Metas) ask(ctx context.Context, addrs []string) map[string]*arion.MetasResponse {
	ctx, cancel := context.WithTimeout(ctx, learnTimeout)
	defer cancel()
	request, answers := encode(ctx, frame.RPCArionMetas, arion.NewMetasRequest()), make([]arion.MetasResponse, len(addrs))
	var calls sync.WaitGroup
	for i, addr := range addrs {
		calls.Go(func() {
			c, err := m.pool.Node(addr).WaitConn(ctx)
			var reply mux.Reply
			if err == nil {
				reply, err = c.Call(ctx, request)
			}
			if err != nil && !errors.Is(err, mux.ErrOtherCluster) {
				m.forget(addr)
			}
			if err != nil || !reply.OK() || wire.Decode(reply.Body, &answers[i]) != nil {
				answers[i].ClusterID = 0
				return
			}
			// Since connecting, the server may have joined a cluster or gained its first node. The answer is applied
			// immediately, because it may be out of date by the time that the slowest server has answered.
			if answers[i].ClusterID != 0 {
				_ = m.Admit(addr, &answers[i], c.Unconfirmed())
			}
		})
	}
	calls.Wait()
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

// noteLeaders caches the addresses of the leaders in a routing reply.
func (m *Metas) noteLeaders(r *admin.QueryCfgResponse) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range r.Partitions[:min(len(r.Partitions), maxServers)] {
		if leader := AddressOf(p.Primary, p.HpPrimary); leader != "" {
			m.noteServersLocked(leader)
		}
	}
}

// noteServersLocked adds replica servers to the cache, which keeps only the most recently reported ones.
func (m *Metas) noteServersLocked(addrs ...string) {
	m.final = m.final || (m.cluster != 0 && len(addrs) > 0)
	for _, addr := range addrs[:min(len(addrs), maxServers)] {
		m.servers = append(slices.DeleteFunc(m.servers, func(known string) bool { return known == addr }), addr)
	}
	m.servers = m.servers[max(0, len(m.servers)-maxServers):]
}
