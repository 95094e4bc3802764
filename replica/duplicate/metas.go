package duplicate

import (
	"context"
	"slices"
)

// The other cluster may replace its meta servers. A running client follows that by itself. For the next one, after
// a restart or on another leader, each sender stores the cluster's id and addresses in its cursor.

// metaGroup identifies a receiving cluster. The zero value means that the cluster is unknown.
type metaGroup struct {
	cluster int64
	metas   []string // as the cluster has named them; nil until it has
	left    int64    // the cluster that this one has replaced as the destination, or 0
}

// trusted returns the addresses that decide which cluster is meant. Those that were learnt may have passed to
// another cluster, so they count only if an earlier release has stored them without the cluster's id.
func (g metaGroup) trusted(given []string) []string {
	if g.cluster != 0 {
		return given
	}
	return slices.Concat(g.metas, without(given, g.metas))
}

// learnt returns the cluster in the cursor, unless an operator has configured other addresses since.
func (s *sending) learnt() metaGroup {
	if !slices.Equal(s.cursor.Given, s.To.Metas) {
		return metaGroup{}
	}
	return metaGroup{s.cursor.Cluster, s.cursor.Metas, s.cursor.Left}
}

// keepMetas stores the cursor if the next sender would not know the receiving cluster or one of its meta servers.
func (s *sending) keepMetas(ctx context.Context) error {
	now, stored := s.receiver, s.learnt()
	known := now.cluster == stored.cluster && len(without(now.metas, stored.metas)) == 0
	if known || now.cluster == 0 {
		return nil
	}
	before := s.cursor
	s.cursor.Metas, s.cursor.Given = now.metas, s.To.Metas
	s.cursor.Cluster, s.cursor.Left = now.cluster, now.left
	err := s.note(ctx)
	if err != nil {
		s.cursor = before
	}
	return err
}

// without returns those of addrs that are not among others, in a new slice.
func without(addrs, others []string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return slices.Contains(others, addr) })
}
