package read

import (
	"cmp"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/timeforms"
)

// TimeForms provides the forms of the strings in the indexes of one engine.
type TimeForms interface {
	TimeForms(index *fieldindex.Index) *timeforms.Index
}

// timeForms returns the forms of an index in the shard's snapshot, or nil if they are not known.
func (s *shard) timeForms(v *View, index *fieldindex.Index) *expr.TimeForms {
	if v.TimeForms == nil {
		return nil
	}
	return v.TimeForms.TimeForms(index).Load(s.epoch)
}

// TimeForms implements query.Shard.
func (s *selection) TimeForms(index *fieldindex.Index) *expr.TimeForms {
	home := &s.walk.home
	if s.probeErr = cmp.Or(s.probeErr, s.freeze(home, &s.view)); s.probeErr != nil {
		return nil
	}
	return home.timeForms(&s.view, index)
}
