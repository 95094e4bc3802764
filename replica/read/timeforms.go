package read

import (
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/replica/timeforms"
)

// TimeForms provides the forms of the timestamps in the indexes of one engine.
type TimeForms interface {
	TimeForms(index uint64) *timeforms.Index
}

// seenForms records the forms of an index from before the read's snapshot was taken.
type seenForms struct {
	index *timeforms.Index
	forms expr.TimeForms
}

func (v *View) seeForms(id uint64) seenForms {
	var index *timeforms.Index
	if v.TimeForms != nil {
		index = v.TimeForms.TimeForms(id)
	}
	return seenForms{index, index.Load()}
}

// changed reports whether the snapshot may contain an entry of another form.
func (s seenForms) changed() bool { return s.forms != expr.AnyTimeForms && s.index.Load() != s.forms }

// TimeForms implements query.Shard.
func (s *selection) TimeForms(id uint64) expr.TimeForms {
	seen := s.view.seeForms(id)
	s.seen = append(s.seen, seen)
	return seen.forms
}

// formsChanged reports whether the plan's spans may miss entries in the home shard's snapshot.
func (s *selection) formsChanged() bool {
	return s.query.Forms != expr.AnyTimeForms && slices.ContainsFunc(s.seen, seenForms.changed)
}
