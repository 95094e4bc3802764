package duplicate

import (
	"context"
	"slices"
)

// The destination cluster may replace its meta servers. A running client follows such changes automatically.
// So that a new client can connect after a restart or a leader change, each sender stores the cluster's ID
// and meta server addresses in its cursor.

// A metaGroup identifies a destination cluster. The zero value means that the cluster is unknown.
type metaGroup struct {
	cluster int64
	metas   []string // meta server addresses as reported by the cluster; nil until it has reported them
}

// trusted returns the addresses that determine which cluster is the destination. Normally these are only the
// configured addresses, which the caller passes in, because addresses learnt from the cluster may since have been
// reused by another cluster. Learnt addresses are included only if an earlier release stored them without a
// cluster ID.
func (g metaGroup) trusted(given []string) []string {
	if g.cluster != 0 {
		return given
	}
	return slices.Concat(g.metas, without(given, g.metas))
}

// learnt returns the destination cluster: the one in the setting, or else the one in the cursor. The cursor no longer
// counts once an operator has configured different addresses.
func (s *sending) learnt() metaGroup {
	if !slices.Equal(s.cursor.Given, s.To.Metas) || (s.To.Cluster != 0 && s.To.Cluster != s.cursor.Cluster) {
		return metaGroup{cluster: s.To.Cluster}
	}
	return metaGroup{s.cursor.Cluster, s.cursor.Metas}
}

// keepMetas saves the current destination cluster and its meta servers in the cursor, unless the cursor already
// contains the cluster's ID and all of those servers.
func (s *sending) keepMetas(ctx context.Context) error {
	now, stored := s.receiver, s.learnt()
	known := now.cluster == stored.cluster && len(without(now.metas, stored.metas)) == 0
	if known || now.cluster == 0 {
		return nil
	}
	before := s.cursor
	s.cursor.Metas, s.cursor.Given = now.metas, s.To.Metas
	s.cursor.Cluster = now.cluster
	err := s.note(ctx)
	if err != nil {
		s.cursor = before
	}
	return err
}

// without returns a new slice with the elements of addrs that are not in others.
func without(addrs, others []string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return slices.Contains(others, addr) })
}
