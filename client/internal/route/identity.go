package route

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/mux"
)

// A client stays with one cluster, even if its servers' addresses are reassigned to other servers.
//
// It chooses the cluster that has the largest number of the meta server addresses that the caller has given. A cluster
// "has" an address if it has responded there, or if it lists the address among its meta servers and no other cluster
// has responded there.
//
// The choice is final once that cluster has nodes. Meta servers without nodes may merely have lost their data
// directories, and get their former cluster ID back when the catalog is rebuilt.

// A claim holds the latest information that a server reported about the cluster to which it belongs.
type claim struct {
	cluster  int64
	metas    []string
	hasNodes bool
}

// MismatchError reports that a server does not belong to the client's cluster. It wraps mux.ErrOtherCluster.
type MismatchError struct {
	own, found int64 // found is 0 if the server reports no cluster
	pinned     bool
	replaced   bool // see IsReplaced
}

func (e *MismatchError) Unwrap() error { return mux.ErrOtherCluster }

func (e *MismatchError) Error() string {
	switch {
	case e.found == 0:
		return fmt.Sprintf("the client is pinned to cluster %d, but the server reports no cluster id: "+
			"it has not joined a cluster, denies access, or is not an Arion server", e.own)
	case e.pinned:
		return fmt.Sprintf("%v: its id is %d, but the client is pinned to %d", mux.ErrOtherCluster, e.found, e.own)
	}
	return fmt.Sprintf("%v: its id is %d, but the client stays with cluster %d; if that cluster was replaced, reopen "+
		"the client", mux.ErrOtherCluster, e.found, e.own)
}

// IsReplaced reports whether err was caused by a cluster that has taken the place of the client's: it has nodes and
// responds at a given address, while no meta server of the client's cluster responds. Any other mismatch, such as
// a node's former address, is likely to heal.
func IsReplaced(err error) bool {
	mismatch, ok := errors.AsType[*MismatchError](err)
	return ok && mismatch.replaced
}

// Cluster returns the ID of the client's cluster, or 0 if it is unknown.
func (m *Metas) Cluster() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster
}

// FinalCluster is like Cluster, but returns 0 while the choice may still change.
func (m *Metas) FinalCluster() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.final {
		return 0
	}
	return m.cluster
}

// Resume initialises m with the cluster ID and meta servers of an earlier client. It does nothing if cluster is 0.
// If pinned is set, servers that report no ID are rejected too. It must be called before any other method.
func (m *Metas) Resume(cluster int64, metas []string, pinned bool) {
	m.cluster, m.final = cluster, cluster != 0
	m.pinned = pinned
	if cluster != 0 && len(metas) > 0 {
		m.adopt(metas, metas, true)
	}
}

// Admit implements mux.Options.Admit. A server that does not report a cluster ID is admitted, unless m is pinned.
// A cached address that the name service has not confirmed may lead only to the client's cluster.
func (m *Metas) Admit(addr string, server *arion.MetasResponse, unconfirmed bool) error {
	said := claim{server.ClusterID, server.Metas[:min(len(server.Metas), maxMetas)], len(server.Servers) > 0}
	m.mu.Lock()
	if unconfirmed && said.cluster != m.cluster {
		m.mu.Unlock()
		return mux.ErrOtherCluster
	}
	if said.cluster == 0 {
		delete(m.claims, addr)
	} else {
		m.claims[addr] = said
	}
	if m.mayChooseLocked(said) && slices.Contains(m.addrs[:m.given], addr) && 2*m.countLocked(said) > m.given {
		m.chooseAndUnlock(said)
		return nil
	}
	defer m.mu.Unlock()
	switch {
	case m.cluster == 0 || (said.cluster == 0 && !m.pinned):
		return nil
	case said.cluster == m.cluster:
		m.final = m.final || said.hasNodes
		return nil
	}
	m.troubled()
	return &MismatchError{own: m.cluster, found: said.cluster, pinned: m.pinned, replaced: m.isReplacedLocked()}
}

func (m *Metas) mayChooseLocked(said claim) bool {
	return !m.final && said.cluster != 0 && said.cluster != m.cluster
}

func (m *Metas) isReplacedLocked() bool {
	isOwn := func(addr string) bool { return m.claims[addr].cluster == m.cluster }
	hasNodes := func(addr string) bool { return m.claims[addr].hasNodes }
	return !slices.ContainsFunc(m.addrs, isOwn) && slices.ContainsFunc(m.addrs[:m.given], hasNodes)
}

// forget is called when no server responds at addr.
func (m *Metas) forget(addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.claims, addr)
}

// Undecided reports whether some servers have reported their cluster IDs, but the client has not chosen a
// cluster yet because no ID was reported at a majority of the configured addresses.
func (m *Metas) Undecided() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster == 0 && len(m.claims) > 0
}

// Settle chooses the cluster that has the most given addresses according to the replies so far, unless the choice is
// final. In a tie, it keeps the current cluster, or else takes the one whose address is listed first.
func (m *Metas) Settle() {
	m.mu.Lock()
	best := claim{cluster: m.cluster}
	most := m.countLocked(best)
	for _, addr := range m.addrs[:m.given] {
		said := m.claims[addr]
		count := m.countLocked(said)
		if said.cluster != 0 && count > most {
			best, most = said, count
		}
	}
	if !m.mayChooseLocked(best) {
		m.mu.Unlock()
		return
	}
	m.chooseAndUnlock(best)
}

// countLocked returns how many of the given addresses belong to the cluster that the claim describes.
func (m *Metas) countLocked(said claim) (count int) {
	for _, addr := range m.addrs[:m.given] {
		there, answered := m.claims[addr]
		if (answered && there.cluster == said.cluster) || (!answered && slices.Contains(said.metas, addr)) {
			count++
		}
	}
	return count
}

// chooseAndUnlock chooses a cluster, and closes the connections to all other clusters.
func (m *Metas) chooseAndUnlock(said claim) {
	m.cluster, m.final = said.cluster, said.hasNodes
	m.mu.Unlock()
	m.pool.KeepCluster(said.cluster)
}
