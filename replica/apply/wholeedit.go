package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/eval"
)

// maxWholeVisits limits the stored records that the walks of a whole Edit visit. object.MaxWork already limits the
// live ones, but not those that the Edit has deleted and that each later walk skips. It must never change.
const maxWholeVisits = 2 * object.MaxWork / overhead

// A wholeBase provides the stored records under the buffer of a whole Edit, and enforces maxWholeVisits.
type wholeBase struct {
	hashStore
	visits int
}

// Walk implements object.Source.
func (b *wholeBase) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	err := b.hashStore.Walk(from, values, func(name []byte, rec object.Record) bool {
		b.visits++
		return b.visits <= maxWholeVisits && visit(name, rec)
	})
	if err == nil && b.visits > maxWholeVisits {
		return object.ErrTooMuch
	}
	return err
}

// wholeEdit runs the operations of an Edit on a buffer, and stores the buffer's changes unless a limit was exceeded.
func (o *op) wholeEdit(s *hashStore, ops []byte, env object.Env) error {
	base := &wholeBase{hashStore: *s}
	base.unchanging = true
	draft := eval.NewBuffer(base, env.NowMS)
	results, work, err := object.Run(nil, draft, ops, env)
	spent := o.made + max(work, base.visits*overhead)
	defer func() { o.made = max(o.made, spent) }()
	if err != nil || kv.VerdictOn(results, o.has(release.WholeLimits)).Status == kv.Invalid {
		o.out.Status, o.out.Results = kv.Invalid, []byte{byte(object.TooMuch)}
		return err
	}
	effects := draft.Effects()
	if !o.effectsFit([]kv.Part{{HashKey: s.hashKey}}, []eval.Evaluated{{Effects: effects}}) {
		o.refuseForEntries()
		return nil
	}
	for i := range effects {
		if err := o.carryOutEffect(&effects[i]); err != nil {
			return err
		}
	}
	o.out.Results, o.out.Version = results, o.version
	return nil
}
