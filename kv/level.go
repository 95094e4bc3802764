package kv

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// ReleaseLevel implements version.Gated.
func (t *Txn) ReleaseLevel() int32 {
	if len(t.HashKey) == 0 && len(t.Then) > 0 && t.Then[0].kind().expire {
		return max(release.Retention.Level(), levelOf(t.If, t.Then))
	}
	return max(levelOf(t.If, t.Then), levelOf(nil, t.Else))
}

// ReleaseLevel implements version.Gated.
func (s *KeyStep) ReleaseLevel() (level int32) {
	for i := range s.Parts {
		level = max(level, levelOf(s.Parts[i].If, s.Parts[i].Do))
	}
	return level
}

// levelOf returns the release level that conditions and mutations need, or 0 if every supported cluster has it.
func levelOf(conditions []Condition, mutations []Mutation) (level int32) {
	for i := range conditions {
		if conditions[i].Test == IfMatch {
			level = max(level, expr.EncodedLevel(conditions[i].Operand))
		}
	}
	for i := range mutations {
		m := &mutations[i]
		if m.Kind == KindPatch {
			level = max(level, expr.EncodedLevel(m.Value))
		}
		if m.Permanent || (m.KeepExpiry && m.Kind != KindPut) {
			level = max(level, release.Retention.Level())
		}
	}
	if level <= release.Minimum {
		return 0
	}
	return level
}
