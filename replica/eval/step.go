package eval

import (
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
)

// A Shard provides the hash keys that a Step reads.
type Shard interface {
	// Open returns the stored records for a part's hash key. The result is used only until the next call.
	Open(p *kv.Part) Base
}

// A Step evaluates the parts of a transaction without modifying the shard. This is needed because a
// transaction must verify that all its parts succeed before it writes any, and because a lock must store
// changes whose meaning does not depend on when they are applied.
type Step struct {
	Shard Shard
	Moment
	Rules Rules
	// MaxValue and MaxResults are as in a kv.KeyStep.
	MaxValue, MaxResults int
	// Decoded is as in an Evaluator.
	Decoded *Decoded
	Meter

	evaluator Evaluator
	buffer    Buffer
}

// Evaluated holds the effects and the result of a part that succeeded.
type Evaluated struct {
	Effects []txn.Effect
	Result  kv.PartResult
}

// Run evaluates parts. If the verdict is not OK, it contains the index of the part that failed.
func (s *Step) Run(parts []kv.Part) ([]Evaluated, kv.Verdict, error) {
	if s.Rules.Has(ConditionsFirst) {
		if v, err := s.testAll(parts); err != nil || v.Status != kv.OK {
			return nil, v, err
		}
	}
	done, results := make([]Evaluated, len(parts)), 0
	for i := range parts {
		v, err := s.run(&parts[i], &done[i].Result)
		results += done[i].Result.Size()
		if v.Status == kv.OK && (s.exhausted() || results > s.MaxResults) {
			v = tooMuch
		}
		if err != nil || v.Status != kv.OK {
			v.Part = i
			return nil, v, err
		}
		done[i].Effects = s.buffer.Effects()
	}
	return done, kv.Verdict{}, nil
}

// testAll tests the conditions of all parts. An unmet condition takes precedence over one that cannot be
// evaluated, so that the verdict does not depend on the order of the parts.
func (s *Step) testAll(parts []kv.Part) (invalid kv.Verdict, _ error) {
	for i := range parts {
		if len(parts[i].If) == 0 {
			continue
		}
		s.open(&parts[i])
		v, err := s.evaluator.Test(parts[i].FirstConditions())
		v.Part = i
		switch {
		case err != nil || v.Status == kv.Unmet:
			return v, err
		case v.Status != kv.OK && invalid.Status == kv.OK:
			invalid = v
		}
	}
	return invalid, nil
}

func (s *Step) open(p *kv.Part) {
	s.keyLen, s.ranges = len(p.HashKey), 0
	s.buffer = Buffer{base: s.Shard.Open(p), now: s.Moment, rules: s.Rules, meter: &s.Meter, names: s.buffer.names, changes: changes{lowest: none}}
	s.evaluator.Store, s.evaluator.Rules, s.evaluator.Meter = &s.buffer, s.Rules, &s.Meter
	s.evaluator.hashKey, s.evaluator.maxValue = p.HashKey, s.MaxValue
	s.evaluator.Decoded = s.Decoded
}

func (s *Step) run(p *kv.Part, out *kv.PartResult) (kv.Verdict, error) {
	s.open(p)
	if len(p.Ops) > 0 {
		results, work, err := object.Run(nil, &s.buffer, p.Ops, s.Env(p.HashKey, s.MaxValue, s.Rules))
		out.Results = results
		s.spend(work)
		return kv.VerdictOn(results, s.Rules.Has(AllLimits)), err
	}
	if !s.Rules.Has(ConditionsFirst) {
		if v, err := s.evaluator.Test(p.FirstConditions()); err != nil || v.Status != kv.OK {
			return v, err
		}
	}
	s.buffer.effects = slices.Grow(s.buffer.effects, len(p.Do))
	return s.runInOrder(p, out)
}

// runInOrder applies the mutations of the current part, and tests the conditions that are interleaved with
// them.
func (s *Step) runInOrder(p *kv.Part, out *kv.PartResult) (kv.Verdict, error) {
	done := 0
	doUpTo := func(end int) (kv.Verdict, error) {
		v, err := s.evaluator.Do(p.Do[done:end], &out.Got)
		v.Index += len(p.If) + done
		done = end
		return v, err
	}
	for i, c := range p.If {
		if c.After == 0 {
			continue
		}
		v, err := doUpTo(int(c.After))
		if err != nil || v.Status != kv.OK {
			return v, err
		}
		// a buffered record also has version 0, so test for absence instead
		if c.Test == kv.IfVersion && !c.NamesVersion() {
			c.Test = kv.IfAbsent
		}
		v, err = s.evaluator.Test([]kv.Condition{c})
		if err != nil || v.Status != kv.OK {
			v.Index = i
			return v, err
		}
	}
	return doUpTo(len(p.Do))
}

// Env returns the environment in which the operations of package object run.
func (m Moment) Env(hashKey []byte, maxValue int, rules Rules) object.Env {
	return object.Env{
		NowMS: m.NowMS, KeyLen: len(hashKey), MaxValue: maxValue, DefaultTTL: m.DefaultTTL,
		StampsFields: rules.Has(StampsFields), SkipsValues: rules.Has(SkipsValues),
	}
}
