package wal

// CommitAll durably marks a replica's whole log as committed. It is used on a closed replica that
// is about to become the only source of a re-formed group. Entries beyond its commit index may have
// been acknowledged by the lost majority, and the others have an unknown outcome for their writers,
// so keeping all of them is safe.
func (s *Store) CommitAll(shard, id uint64) error {
	return s.save(itemLen+stateLen+8, func() {
		r := s.replicaLocked(key(shard, id))
		r.state.Commit = max(r.state.Commit, r.last)
		s.stateLocked(r)
	})
}
