package route

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// A client stays with one cluster, whoever gets the addresses of its servers. Only the meta servers' addresses that
// the caller has given can say which cluster that is, and a single one of them may have changed hands too:
//
//   - At first, the cluster with the most of the given addresses is chosen. Until that cluster has answered at most of
//     them, it gives way to one that does.
//   - Another cluster replaces it at once if it has all known addresses of meta servers, as a recreated one has.
//   - Otherwise the other cluster needs most of the given addresses, and no meta server of the present one may answer.
//   - A name can lead to a stranger for as long as its former IP address is cached. So the cluster that the client has
//     left, or one that advertises the given name itself, needs only to answer at most of the given addresses.
//   - A cluster without nodes replaces none. Its meta servers may only have lost their directories, while the nodes
//     of the present cluster still serve.
//
// A cluster has an address if it has answered there, or if it names that address among its meta servers and no other
// cluster has answered there.

// claim is what a server has last said of its cluster.
type claim struct {
	cluster  int64
	metas    []string
	hasNodes bool
}

func (c claim) advertisesName(addr string) bool {
	numeric, _ := netip.ParseAddrPort(addr)
	return !numeric.IsValid() && slices.Contains(c.metas, addr)
}

// For recheckFor after a doubtful choice of the cluster, the given addresses are dialled anew every recheckEvery.
const (
	recheckFor   = 10 * time.Minute
	recheckEvery = 2 * time.Second
)

// recheck looks for the cluster that the client has left, or for the majority that its choice lacks. It reports whether
// that is still worth doing.
func (m *Metas) recheck(ctx context.Context) bool {
	m.mu.Lock()
	doubtful := m.left != 0 || !m.confirmed
	given, recent := slices.Clone(m.addrs[:m.given]), doubtful && time.Since(m.chosenAt) < recheckFor
	m.mu.Unlock()
	if !recent {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, learnTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, addr := range given {
		calls.Go(func() { _ = m.pool.Recheck(ctx, addr) }) // Admit sees the answer
	}
	calls.Wait()
	return true
}

// Cluster returns the id of the client's cluster, or 0 if it is not known.
func (m *Metas) Cluster() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster
}

// Resume starts from what an earlier client has learnt, unless cluster is 0. It must precede all other calls.
func (m *Metas) Resume(cluster int64, metas []string) {
	m.cluster, m.confirmed = cluster, cluster != 0
	if cluster != 0 && len(metas) > 0 {
		m.adopt(metas, metas, true)
	}
}

// Admit implements mux.Options.Admit. It admits a server that does not name its cluster.
func (m *Metas) Admit(addr string, server *arion.MetasResponse) bool {
	said := claim{server.ClusterID, server.Metas[:min(len(server.Metas), maxMetas)], len(server.Servers) > 0}
	m.mu.Lock()
	if said.cluster == 0 {
		delete(m.claims, addr)
		m.mu.Unlock()
		return true
	}
	m.claims[addr] = said
	m.confirmed = m.confirmed || m.hasAnsweredMostLocked(m.cluster)
	decides := said.cluster != m.cluster && m.decidesLocked(addr, said)
	if decides && (said.hasNodes || m.cluster == 0) {
		m.joinAndUnlock(said.cluster)
		return true
	}
	foreign := m.cluster != 0 && said.cluster != m.cluster && !decides
	m.mu.Unlock()
	if foreign {
		m.troubled()
	}
	return !foreign
}

// decidesLocked reports whether the claim of the server at addr is enough to choose its cluster.
func (m *Metas) decidesLocked(addr string, said claim) bool {
	given := m.addrs[:m.given]
	switch {
	case !slices.Contains(given, addr):
		return false
	case m.cluster == 0:
		return 2*m.countLocked(said, given) > len(given)
	case (!m.confirmed || said.cluster == m.left || said.advertisesName(addr)) &&
		m.hasAnsweredMostLocked(said.cluster):
		return true
	}
	return m.countLocked(said, m.addrs) == len(m.addrs)
}

// hasAnsweredMostLocked reports whether a cluster has answered at most of the given addresses.
func (m *Metas) hasAnsweredMostLocked(cluster int64) bool {
	return 2*m.countLocked(claim{cluster: cluster}, m.addrs[:m.given]) > m.given
}

// Undecided reports whether servers have named their clusters, but none of those has most of the given addresses yet.
func (m *Metas) Undecided() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster == 0 && len(m.claims) > 0
}

// Settle chooses a cluster by the answers so far, unless one is chosen already.
func (m *Metas) Settle() {
	m.mu.Lock()
	best, count := m.rivalLocked()
	if m.cluster != 0 || count == 0 {
		m.mu.Unlock()
		return
	}
	m.joinAndUnlock(best.cluster)
}

// followSuccessor is called when no meta server of the client's cluster answers. A successor may have fewer meta
// servers than there are given addresses. Most of its own are then enough, unless nodes of the client's cluster answer.
func (m *Metas) followSuccessor(nodesAnswer bool) {
	m.mu.Lock()
	best, count := m.rivalLocked()
	size := m.given
	if !nodesAnswer {
		size = min(size, len(best.metas))
	}
	if !best.hasNodes || 2*count <= size {
		m.mu.Unlock()
		return
	}
	m.joinAndUnlock(best.cluster)
}

// rivalLocked returns the other cluster that has the most given addresses, and their count. The earlier address
// breaks a tie.
func (m *Metas) rivalLocked() (best claim, most int) {
	given := m.addrs[:m.given]
	for _, addr := range given {
		said, known := m.claims[addr]
		count := m.countLocked(said, given)
		if known && said.cluster != m.cluster && count > most {
			best, most = said, count
		}
	}
	return best, most
}

// countLocked counts those of addrs that the cluster of a claim has.
func (m *Metas) countLocked(said claim, addrs []string) (count int) {
	for _, addr := range addrs {
		there, answered := m.claims[addr]
		if (answered && there.cluster == said.cluster) || (!answered && slices.Contains(said.metas, addr)) {
			count++
		}
	}
	return count
}

// joinAndUnlock chooses a cluster, and ends the connections to all others.
func (m *Metas) joinAndUnlock(cluster int64) {
	if cluster == m.left {
		m.left = 0
	} else if m.cluster != 0 {
		m.left = m.cluster
		m.troubled()
	}
	m.chosenAt = time.Now()
	m.cluster, m.confirmed = cluster, m.hasAnsweredMostLocked(cluster)
	m.mu.Unlock()
	m.pool.KeepCluster(cluster)
}
