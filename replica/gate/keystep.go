package gate

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

// A step of a transaction across hash keys is checked part by part: each part needs its own permissions, and
// counts as one request.

// keyStep returns the request's write if it is a kv.KeyStep, and nil otherwise. It also works before the
// request has been decoded. Only routers send such steps.
func (p *Pass) keyStep() *kv.KeyStep {
	if p.Op != load.Txn || !p.Routed {
		return nil
	}
	w, _ := p.caller.Write() // a decoding error is reported later, when the request is decoded
	s, _ := w.(*kv.KeyStep)
	return s
}

// RightsForPart returns the permissions that a part of a transaction requires on its hash key.
func RightsForPart(part *kv.Part) (rights acl.Rights) {
	if part.Reads() {
		rights |= acl.Read
	}
	if part.Writes() {
		rights |= acl.Write
	}
	return rights
}

// chargeParts checks the permissions for each part of a transaction step, and charges the step to the user's
// quota. For transaction steps, it is used instead of Pass.charge.
func (p *Pass) chargeParts(s *kv.KeyStep) error {
	if s.Do.Ends() {
		return nil
	}
	for i := range s.Parts {
		parts, err := p.gate.parts(p.Who, RightsForPart(&s.Parts[i]), p.table.Name)
		if err != nil {
			return err
		}
		if !parts.Whole() && !parts.Has(s.Parts[i].HashKey) {
			return p.gate.refusal(parts.Refusal())
		}
	}
	return p.askQuota()
}

// requests returns the number of requests to charge for the decoded operation. This is 1, except that a
// transaction step normally counts as one request per part, and a batch as one per key.
func (o *operands) requests() int {
	if b, ok := o.write.(*kv.Batch); ok {
		return max(len(b.Keys), 1)
	}
	if s, ok := o.write.(*kv.KeyStep); ok && !s.Do.Ends() {
		return max(len(s.Parts), 1)
	}
	return 1
}

// endsKeys reports whether the decoded request only queries or applies the outcome of a transaction across
// hash keys. Such steps are not audited.
func (o *operands) endsKeys() bool {
	s, ok := o.write.(*kv.KeyStep)
	return ok && s.Do.Ends()
}
