package fakekv

import (
	"slices"

	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/eval"
	stored "github.com/arionkv/arion/replica/record"
)

// hashKey gives the records of a hash key to the evaluator of the real servers. Only Redis's operations would use the
// methods of eval.Base that it lacks, and a hash key has no expiry without those.
type hashKey struct {
	eval.Base
	r    *request
	name []byte
}

// Open implements eval.Shard.
func (r *request) Open(p *kv.Part) eval.Base { return hashKey{r: r, name: p.HashKey} }

// evaluator returns the evaluator for w. A write of Arion's own client gets the marks that a server gives it.
func (r *request) evaluator(name []byte, w kv.Write) *eval.Evaluator {
	r.beginTTLs(w)
	if r.h.Reroutes {
		kv.UseOwnRules(w)
	}
	return &eval.Evaluator{Store: hashKey{r: r, name: name}, Rules: eval.RulesOf(w, version.Level)}
}

func (r *request) moment() eval.Moment {
	settings, _ := setting.Parse(r.t.envs) // a bad setting keeps its default
	return eval.Moment{NowMS: uint64(r.t.store.nowMS), DefaultTTL: settings.DefaultTTL}
}

func (h hashKey) Moment() eval.Moment { return h.r.moment() }

func (hashKey) KeyExpiry() (uint64, error) { return 0, nil }

func (h hashKey) Get(sortKey []byte) (object.Record, bool, error) {
	rec := h.r.t.store.get(key.Append(nil, h.name, sortKey), h.r.now)
	if rec == nil {
		return object.Record{}, false, nil
	}
	expiry := object.Expiry{OwnMS: stored.LastMS(rec.expire)}
	return object.Record{Value: rec.value, Expiry: expiry, Version: uint64(rec.version), WriteTimeMS: uint64(rec.writtenMS)}, true, nil
}

func (h hashKey) Change(e txn.Effect) error {
	s, k := &h.r.t.store, key.Append(nil, h.name, e.SortKey)
	switch e.Kind {
	case kv.KindPut:
		s.put(k, e.Value, e.Expire)
	case kv.KindRemove:
		s.remove(k)
	default:
		p := hashSpan(h.name)
		p.start = k
		if len(e.Value) > 0 {
			p.stop = key.Append(nil, h.name, e.Value)
		}
		lo, hi := s.bounds(p)
		for i := lo; i < hi; i++ {
			s.logEnd(&s.records[i])
		}
		s.records = slices.Delete(s.records, lo, hi)
	}
	return nil
}

// runAll carries out all parts, or leaves the table as it was. No read or change of the fake fails.
func (r *request) runAll(parts []kv.Part) kv.Verdict {
	rules := eval.RulesOf(&kv.KeyStep{Metered: true}, version.Level)
	step := eval.Step{Shard: r, Moment: r.moment(), Rules: rules, MaxResults: kv.MaxTransactionResults}
	settings, _ := setting.Parse(r.t.envs) // a bad setting keeps its default
	step.MaxValue = settings.MaxValueSize
	done, v, _ := step.Run(parts)
	for i, p := range done {
		for _, e := range p.Effects {
			_ = hashKey{r: r, name: parts[i].HashKey}.Change(e)
		}
		v.Number, v.Results = uint64(r.t.store.version), append(v.Results, p.Result)
	}
	return v
}
