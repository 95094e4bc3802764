package route

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// A client stays connected to one cluster, even if its servers' addresses are reassigned to other servers.
// Only the meta server addresses that the caller has given determine which cluster that is, and any one of
// them may have been reassigned too. The rules are:
//
//   - Initially, the client chooses the cluster that has the largest number of the given addresses. Until
//     that cluster has responded on a majority of them, any cluster that does respond on a majority replaces
//     it.
//   - Another cluster replaces it immediately if it has all known meta server addresses, as a recreated
//     cluster does.
//   - Otherwise, another cluster needs a majority of the given addresses, and no meta server of the current
//     cluster may be responding.
//   - A host name can lead to a different cluster while its former IP address is still cached. The cluster
//     that the client has left, or a cluster that itself advertises the given name, therefore only needs to
//     respond on a majority of the given addresses.
//   - A cluster without nodes never replaces another. Its meta servers may merely have lost their data
//     directories, while the nodes of the current cluster are still serving.
//   - A cached IP address that the name service has not confirmed may lead only to the current cluster. What any
//     other server reports there is ignored.
//
// A cluster "has" an address if it has responded on that address, or if it lists the address among its meta
// servers and no other cluster has responded there.

// A claim holds the latest information that a server reported about the cluster to which it belongs.
type claim struct {
	cluster  int64
	metas    []string
	hasNodes bool
}

func (c claim) advertisesName(addr string) bool {
	numeric, _ := netip.ParseAddrPort(addr)
	return !numeric.IsValid() && slices.Contains(c.metas, addr)
}

// If the client may have chosen the wrong cluster, it probes its configured meta server addresses again. It does
// so at intervals of recheckEvery, until recheckFor has passed.
const (
	recheckFor   = 10 * time.Minute
	recheckEvery = 2 * time.Second
)

// recheck probes the configured meta server addresses again if the client has recently switched clusters, or
// chose its cluster without a majority of those addresses. It reports whether further rechecks are needed.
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
		calls.Go(func() { _ = m.pool.Recheck(ctx, addr) }) // the reply is processed by Admit
	}
	calls.Wait()
	return true
}

// Cluster returns the ID of the client's cluster, or 0 if it is unknown.
func (m *Metas) Cluster() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster
}

// Resume initialises m with the cluster ID and meta servers of an earlier client. It does nothing if cluster
// is 0. It must be called before any other method.
func (m *Metas) Resume(cluster int64, metas []string) {
	m.cluster, m.confirmed = cluster, cluster != 0
	if cluster != 0 && len(metas) > 0 {
		m.adopt(metas, metas, true)
	}
}

// Admit implements mux.Options.Admit. A server that does not report a cluster ID is admitted, unless its address is
// unconfirmed.
func (m *Metas) Admit(addr string, server *arion.MetasResponse, unconfirmed bool) bool {
	said := claim{server.ClusterID, server.Metas[:min(len(server.Metas), maxMetas)], len(server.Servers) > 0}
	m.mu.Lock()
	if unconfirmed && said.cluster != m.cluster {
		m.mu.Unlock()
		return false
	}
	if said.cluster == 0 {
		delete(m.claims, addr)
		m.mu.Unlock()
		return true
	}
	m.claims[addr] = said
	if said.cluster == m.cluster && slices.Contains(m.addrs, addr) {
		m.replies++
	}
	m.confirmed = m.confirmed || m.hasMajorityLocked(m.cluster)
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

// forgetRivalAt is called when no server responds at addr. If another cluster has responded there earlier, the address
// no longer counts towards that cluster's majority.
func (m *Metas) forgetRivalAt(addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cluster != 0 && m.claims[addr].cluster != m.cluster {
		delete(m.claims, addr)
	}
}

// decidesLocked reports whether the client should choose the cluster that the server at addr has just reported.
func (m *Metas) decidesLocked(addr string, said claim) bool {
	given := m.addrs[:m.given]
	switch {
	case !slices.Contains(given, addr):
		return false
	case m.cluster == 0:
		return 2*m.countLocked(said, given) > len(given)
	case (!m.confirmed || said.cluster == m.left || said.advertisesName(addr)) &&
		m.hasMajorityLocked(said.cluster):
		return true
	}
	return m.countLocked(said, m.addrs) == len(m.addrs)
}

// hasMajorityLocked reports whether the servers at a majority of the configured addresses have reported the
// given cluster ID.
func (m *Metas) hasMajorityLocked(cluster int64) bool {
	return 2*m.countLocked(claim{cluster: cluster}, m.addrs[:m.given]) > m.given
}

// Undecided reports whether some servers have reported their cluster IDs, but the client has not chosen a
// cluster yet because no ID was reported at a majority of the configured addresses.
func (m *Metas) Undecided() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster == 0 && len(m.claims) > 0
}

// Settle chooses a cluster based on the replies so far, unless one has already been chosen.
func (m *Metas) Settle() {
	m.mu.Lock()
	best, count := m.rivalLocked()
	if m.cluster != 0 || count == 0 {
		m.mu.Unlock()
		return
	}
	m.joinAndUnlock(best.cluster)
}

// followSuccessor switches to a cluster that has replaced the client's cluster, if there is one. It is called
// when no meta server of the client's cluster responds.
//
// The new cluster may have fewer meta servers than the client has configured addresses. A majority of the new
// cluster's meta servers is then sufficient, unless nodes of the old cluster are still responding.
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

// rivalLocked finds the cluster that the most configured meta server addresses lead to, ignoring the client's
// current cluster. It returns that cluster and the number of those addresses. In a tie, it chooses the cluster
// whose address is listed first.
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

// countLocked returns how many of addrs belong to the cluster that the claim describes.
func (m *Metas) countLocked(said claim, addrs []string) (count int) {
	for _, addr := range addrs {
		there, answered := m.claims[addr]
		if (answered && there.cluster == said.cluster) || (!answered && slices.Contains(said.metas, addr)) {
			count++
		}
	}
	return count
}

// joinAndUnlock switches to the given cluster, and closes the connections to all other clusters.
func (m *Metas) joinAndUnlock(cluster int64) {
	former := m.cluster
	if cluster == m.left {
		m.left = 0
	} else if m.cluster != 0 {
		m.left = m.cluster
		m.troubled()
	}
	m.chosenAt = time.Now()
	m.cluster, m.confirmed = cluster, m.hasMajorityLocked(cluster)
	m.mu.Unlock()
	m.pool.KeepCluster(cluster)
	if former != 0 && m.OnSwitch != nil {
		m.OnSwitch(former, cluster)
	}
}
