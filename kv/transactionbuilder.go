package kv

import (
	"bytes"
	"slices"
	"strings"
)

// TransactionBuilder builds a Transaction from conditions and mutations, which may be added in any order
// regardless of their hash keys. It also maps the Verdict back to the order in which they were added. It
// retains the slices that are passed to it. The zero value is ready to use.
type TransactionBuilder struct {
	Transaction
	partOf                map[string]int
	conditions, mutations []itemPlace // in the order in which they were added
}

// itemPlace is the position of a condition in Part.If, or of a mutation in Part.Do.
type itemPlace struct{ part, index int }

// If adds a condition.
func (b *TransactionBuilder) If(hashKey []byte, c Condition) {
	i := b.part(hashKey)
	b.conditions = append(b.conditions, itemPlace{i, len(b.Parts[i].If)})
	b.Parts[i].If = append(b.Parts[i].If, c)
}

// Guard adds a condition that is evaluated just before the next mutation of the hash key. The condition sees the
// effects of earlier mutations in the transaction. The exception is a condition on a non-zero version: records
// only get new versions at commit, so such a condition sees the record as it was before the transaction.
func (b *TransactionBuilder) Guard(hashKey []byte, c Condition) { b.If(hashKey, b.AsGuard(hashKey, c)) }

// AsGuard returns the condition that Guard would add now. It can be passed to If later.
func (b *TransactionBuilder) AsGuard(hashKey []byte, c Condition) Condition {
	i := b.part(hashKey)
	earlier := b.Parts[i].Do
	if !c.NamesVersion() && LastChange(earlier, c.SortKey) != nil {
		c.After = uint32(len(earlier))
	}
	return c
}

// Do adds a mutation.
func (b *TransactionBuilder) Do(hashKey []byte, m Mutation) {
	i := b.part(hashKey)
	b.mutations = append(b.mutations, itemPlace{i, len(b.Parts[i].Do)})
	b.Parts[i].Do = append(b.Parts[i].Do, m)
}

// LastChange returns the last mutation in list that may change the record with the given sort key, or nil if
// there is none.
func LastChange(list []Mutation, sortKey []byte) *Mutation {
	for i := len(list) - 1; i >= 0; i-- {
		if m := &list[i]; m.Kind == KindRemoveRange || (m.kind().changes && bytes.Equal(m.SortKey, sortKey)) {
			return m
		}
	}
	return nil
}

func (b *TransactionBuilder) part(hashKey []byte) int {
	i, ok := b.partOf[string(hashKey)]
	if !ok {
		if b.partOf == nil {
			b.partOf = map[string]int{}
		}
		i = len(b.Parts)
		b.partOf[string(hashKey)], b.Parts = i, append(b.Parts, Part{HashKey: hashKey})
	}
	return i
}

// FailedCondition returns the index of the condition that made the transaction fail, or -1 if no condition
// failed. Conditions are numbered from 0, in the order in which they were added to the builder.
func (b *TransactionBuilder) FailedCondition(v *Verdict) int {
	return slices.Index(b.conditions, itemPlace{v.Part, v.Index})
}

// FailedMutation is like FailedCondition, but for mutations.
func (b *TransactionBuilder) FailedMutation(v *Verdict) int {
	if v.Part < 0 || v.Part >= len(b.Parts) {
		return -1
	}
	return slices.Index(b.mutations, itemPlace{v.Part, v.Index - len(b.Parts[v.Part].If)})
}

// Records returns the records that the KindGet and KindAdd mutations of a committed transaction produced, in the
// order in which those mutations were added. The ok result is false if the verdict lacks any of the records.
func (b *TransactionBuilder) Records(v *Verdict) (records []Got, ok bool) {
	taken := make([]int, len(b.Parts))
	for _, at := range b.mutations {
		if !b.Parts[at.part].Do[at.index].kind().returns {
			continue
		}
		if at.part >= len(v.Results) || taken[at.part] == len(v.Results[at.part].Got) {
			return nil, false
		}
		records = append(records, v.Results[at.part].Got[taken[at.part]])
		taken[at.part]++
	}
	return records, true
}

// Detail returns the message of err without the prefix that names its class. It is for fronts that report the
// class with their own protocol's error codes.
func Detail(err error) string {
	if class := Class(err); class != nil {
		return strings.TrimPrefix(err.Error(), class.Error()+": ")
	}
	return err.Error()
}
