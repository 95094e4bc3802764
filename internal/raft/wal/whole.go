package wal

// CommitAll makes everything in the log of a replica count as committed, before the
// replica is opened to form its group anew from it. There is nobody any more whose
// log could say otherwise. What else is in there was never refused: its writers do
// not know what became of it.
func (s *Store) CommitAll(shard, id uint64) error {
	return s.save(itemLen+stateLen+8, func() {
		r := s.replicaLocked(key(shard, id))
		r.state.Commit = max(r.state.Commit, r.last)
		s.stateLocked(r)
	})
}
