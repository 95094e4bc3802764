package kv

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// ReleaseLevel implements version.Gated.
func (t *Txn) ReleaseLevel() int32 { return max(levelOf(t.If, t.Then), levelOf(nil, t.Else)) }

// ReleaseLevel implements version.Gated.
func (s *KeyStep) ReleaseLevel() (level int32) {
	for i := range s.Parts {
		level = max(level, levelOf(s.Parts[i].If, s.Parts[i].Do))
	}
	return level
}

// ReleaseLevel implements version.Gated.
func (b *Batch) ReleaseLevel() int32 {
	return max(levelOfExpression(b.Filter), levelOfExpression(b.Update))
}

func levelOf(conditions []Condition, mutations []Mutation) (level int32) {
	for i := range conditions {
		if conditions[i].Test == IfMatch {
			level = max(level, levelOfExpression(conditions[i].Operand))
		}
	}
	for i := range mutations {
		if mutations[i].Kind == KindPatch {
			level = max(level, levelOfExpression(mutations[i].Value))
		}
	}
	return level
}

// levelOfExpression returns the release level that an encoded expression needs, or 0 if every supported cluster has it.
func levelOfExpression(encoded []byte) int32 {
	if level := expr.EncodedLevel(encoded); level > release.Minimum {
		return level
	}
	return 0
}
