package deferred

import "github.com/arionkv/arion/replica/engine"

// snapshot wraps an engine snapshot, and applies the rules that were in effect when it was taken.
type snapshot struct {
	engine.Snapshot
	rules *epoch
}

// NewSnapshot implements engine.Engine.
func (v *View) NewSnapshot(o engine.SnapshotOptions) (s engine.Snapshot, err error) {
	v.withStableRules(func(rs *epoch) {
		if s != nil {
			s.Close()
		}
		s, err = v.Engine.NewSnapshot(o)
		if err == nil && rs.Rules != nil {
			s = &snapshot{s, rs}
		}
	})
	return s, err
}

func (*snapshot) Verbatim() bool { return false }

func (s *snapshot) Get(key, dst []byte) ([]byte, bool, error) {
	value, found, err := s.Snapshot.Get(key, dst)
	if found && err == nil {
		value, found = s.rules.showValue(key, value, len(dst))
	}
	return value, found, err
}

func (s *snapshot) MultiGet(keys [][]byte, p *engine.Page) error {
	err := s.Snapshot.MultiGet(keys, p)
	if err == nil {
		s.rules.showPage(keys, p)
	}
	return err
}

func (s *snapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	return s.rules.newIter(s.Snapshot, o)
}
