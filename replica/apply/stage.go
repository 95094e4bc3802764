package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/eval"
)

// stage is the shard as an eval.Step reads it.
type stage struct {
	*hashStore
	step   eval.Step
	vacant clearedSpans
	// costlyKeys counts the hash keys that are left to rules because of their index entries.
	costlyKeys int
}

// maxCostlyKeys keeps those rules from using up the work that a step may do. It must never change.
const maxCostlyKeys = 32

// stageAll evaluates parts of w and changes nothing; see eval.Step.Run.
func (o *op) stageAll(w kv.Write, parts []kv.Part, maxValue, maxResults uint32) ([]eval.Evaluated, kv.Verdict, error) {
	s := &o.stage
	s.step = eval.Step{Shard: s, Moment: o.moment(), Rules: eval.RulesOf(w, o.level), MaxValue: int(maxValue), MaxResults: int(maxResults)}
	s.hashStore = o.open(nil, 0)
	done, v, err := s.step.Run(parts)
	o.made += s.step.Work
	*s = stage{}
	return done, v, err
}

// stageStep is stageAll with a verdict that names a part by its place in the transaction.
func (o *op) stageStep(s *kv.KeyStep) ([]eval.Evaluated, kv.Verdict, error) {
	done, v, err := o.stageAll(s, s.Parts, s.MaxValue, s.MaxResults)
	if o.losesOldValues(s, done) || !o.effectsFit(s.Parts, done) {
		done, v = nil, kv.Verdict{Status: kv.Invalid, Fault: object.TooMuch}
	}
	if v.Status != kv.OK {
		v.Part = int(s.Places[v.Part])
	}
	return done, v, err
}

func (s *stage) Open(p *kv.Part) eval.Base {
	s.hashStore = s.o.focus(p.HashKey)
	s.unchanging = true
	if p.Reads() {
		s.o.told.add(s.o.slot)
	}
	return s
}

// Walk also shows what has expired within this second, which a step counts as work.
func (s *stage) Walk(from []byte, _ bool, visit func([]byte, object.Record) bool) error {
	return s.walk(sight{ms: s.o.stampMS, vacant: &s.vacant}, from, true, visit)
}

func (s *stage) EagerLimit(expiry bool) int {
	limit := s.recordLimit(expiry)
	if limit > 0 && s.costlyKeys < maxCostlyKeys && s.hasCostlyFields(limit) {
		s.costlyKeys++
		return 1
	}
	return limit
}

// recordLimit is EagerLimit without regard to index entries.
func (s *stage) recordLimit(expiry bool) int {
	switch limits, rules := s.o.limits, s.step.Rules; {
	case !expiry:
		return limits.Records
	case rules.Has(eval.NoLargeExpiry):
		return limits.Expiries
	case rules.Has(eval.LazyExpiry) && !s.o.state.Deferred.Full(fieldsOf(s.hashKey).Lower):
		return 2 * limits.Records // with less, rules would use up a step's work sooner than rewrites use up its effects
	}
	return 0
}
