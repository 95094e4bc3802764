package query

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// NewPlan is PlanFor for a loop that walks one list of Spans, and knows neither probes nor reducers.
func NewPlan(q *kv.Select, shard key.Slots, declared []setting.Index) *Plan {
	p := PlanFor(q, shard, declared, unprobed{})
	p.ownSlots = true
	for _, s := range p.Streams {
		p.Spans = s.Spans
		if s.Skip > 0 || p.Reducer != nil {
			p.Answer.Obstacle, p.Answer.Reason = kv.Unanswerable, "this server has no orders or aggregates"
		}
	}
	return p
}

type unprobed struct{}

func (unprobed) Ready(uint64) bool { return true }

func (unprobed) Probe(uint64, []expr.Span, int) int { return 0 }

// PositionOf returns the position at which a record is returned. ok is false if it has none.
func (p *Plan) PositionOf(stored, value []byte) (position []byte, ok bool) {
	if !p.ByIndex() {
		return stored, true
	}
	position = p.lowestPosition(stored, value)
	return position, position != nil
}
