package gate

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

// A step of a transaction on hash keys is judged part by part: each needs its own rights, and counts as a request.

// keyStep returns the request's write if that is such a step, also before it has been decoded. Only a router sends any.
func (p *Pass) keyStep() *kv.KeyStep {
	if p.Op != load.Txn || !p.Routed {
		return nil
	}
	w, _ := p.caller.Write() // its error is reported when it is decoded
	s, _ := w.(*kv.KeyStep)
	return s
}

// RightsForPart returns the rights that a part of a transaction requires on its hash key.
func RightsForPart(part *kv.Part) (rights acl.Rights) {
	if part.Reads() {
		rights |= acl.Read
	}
	if part.Writes() {
		rights |= acl.Write
	}
	return rights
}

// chargeParts is charge for a step.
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

// requests returns the number of requests that the decoded one counts as.
func (o *operands) requests() int {
	if s, ok := o.write.(*kv.KeyStep); ok && !s.Do.Ends() {
		return max(len(s.Parts), 1)
	}
	return 1
}

// endsKeys reports whether the decoded request only finds out or carries out the decision of a transaction on
// hash keys. Such a step is not audited.
func (o *operands) endsKeys() bool {
	s, ok := o.write.(*kv.KeyStep)
	return ok && s.Do.Ends()
}
