package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/eval"
)

// stage is the read-only view of the shard against which an eval.Step is evaluated.
type stage struct {
	*hashStore
	step   eval.Step
	vacant clearedSpans
	// costlyKeys counts the hash keys that are handled by deferred rules because their index entries are too
	// expensive to update immediately.
	costlyKeys int
}

// maxCostlyKeys is the maximum value of stage.costlyKeys, the number of hash keys that a transaction step
// changes through deferred rules to avoid expensive index updates. The limit keeps those rules from exhausting
// the step's work budget. The value must never change.
const maxCostlyKeys = 32

// stageAll evaluates the given parts of w without changing any record; see eval.Step.Run.
func (o *op) stageAll(w kv.Write, parts []kv.Part, maxValue, maxResults uint32) ([]eval.Evaluated, kv.Verdict, error) {
	s := &o.stage
	s.step = eval.Step{Shard: s, Moment: o.moment(), Rules: eval.RulesOf(w, o.level), MaxValue: int(maxValue), MaxResults: int(maxResults)}
	s.step.Decoded = o.evaluator.Decoded
	s.hashStore = o.open(nil, 0)
	done, v, err := s.step.Run(parts)
	o.made += s.step.Work
	*s = stage{}
	return done, v, err
}

// stageStep evaluates the parts of s like stageAll, and also checks the size limits. If a part fails, the verdict
// contains that part's index within the whole transaction, not within s.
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

// Walk iterates over the records of the hash key. It includes records that expired during the current second,
// because those records count towards the work limit of a transaction step.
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

// recordLimit is like EagerLimit, but ignores the cost of index entries.
func (s *stage) recordLimit(expiry bool) int {
	switch limits, rules := s.o.limits, s.step.Rules; {
	case !expiry:
		return limits.Records
	case rules.Has(eval.NoLargeExpiry):
		return limits.Expiries
	case rules.Has(eval.LazyExpiry) && !s.o.state.Deferred.Full(fieldsOf(s.hashKey).Lower):
		// with a lower limit, deferred rules would exhaust a step's work budget before direct rewrites exhaust
		// its effect limit
		return 2 * limits.Records
	}
	return 0
}
