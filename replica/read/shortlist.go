package read

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/engine"
)

// shortlistWork is the maximum kv.Work.Cost of reading a shortlist, whose records may be large.
const shortlistWork = selectWork / 2

var errLongShortlist = errors.New("the shortlist takes too much work")

// confineToShortlist tries to restrict an index walk to the entries of a few candidate records (a
// query.Shortlist), and reports whether it succeeded. The restricted plan is valid only for the shard that
// received the request.
func (s *selection) confineToShortlist() (bool, error) {
	list := s.query.FindShortlist(s)
	if list == nil || s.probeErr != nil {
		return false, s.probeErr
	}
	home := &s.walk.home
	rows := stream{shard: home, options: home.entryOptions(false), rest: engineSpans(list.Index, list.Spans)}
	var positions [][]byte
	err := rows.each(s.walk.timer, func(stored, _ []byte) (bool, error) {
		if home.work.Cost() > shortlistWork {
			return false, errLongShortlist
		}
		if list.Index != 0 {
			stored = fieldindex.RecordAt(stored[engine.FieldEntryHeadLen:])
		}
		position, err := s.positionOf(stored)
		if position != nil {
			positions = append(positions, position)
		}
		return true, err
	})
	if errors.Is(err, errLongShortlist) || errors.Is(err, errLate) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	s.query.ConfineTo(positions)
	return true, nil
}

// positionOf returns the index position at which the walk would find the record with the given stored key, or nil
// if the walk would not find the record.
func (s *selection) positionOf(stored []byte) ([]byte, error) {
	home := &s.walk.home
	if !home.slots.Owns(stored) {
		return nil, nil
	}
	var rec kv.Record
	if live, err := s.walk.getLive(home, stored, &rec); !live {
		return nil, err
	}
	return s.query.PositionOf(home.index.FieldsFor(stored), stored, rec.Value), nil
}
