package kv

import (
	"slices"

	"github.com/arionkv/arion/kv/expr"
)

// ConditionsAt returns the conditions as a cluster at the given release level reads their text; see expr.Filter.At. It
// does not modify list.
func ConditionsAt(list []Condition, level int32) []Condition {
	for i, c := range list {
		if c.Test != IfMatch || expr.EncodedLevel(c.Operand) <= level {
			continue
		}
		if filter, err := expr.DecodeFilter(c.Operand); err == nil {
			list = slices.Clone(list)
			list[i].Operand = filter.At(level).Encoded()
		}
	}
	return list
}
