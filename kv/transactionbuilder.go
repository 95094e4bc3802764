package kv

import (
	"bytes"
	"slices"
	"strings"
)

// TransactionBuilder makes a Transaction of conditions and mutations that come in any order of their hash keys, and
// translates its Verdict back into that order. It keeps the slices that it is given. The zero value is ready.
type TransactionBuilder struct {
	Transaction
	partOf                map[string]int
	conditions, mutations []itemPlace // in the order in which they were added
}

// itemPlace is where a condition is in the If of a part, or a mutation in its Do.
type itemPlace struct{ part, index int }

// If adds a condition.
func (b *TransactionBuilder) If(hashKey []byte, c Condition) {
	i := b.part(hashKey)
	b.conditions = append(b.conditions, itemPlace{i, len(b.Parts[i].If)})
	b.Parts[i].If = append(b.Parts[i].If, c)
}

// Guard adds a condition that belongs to the next mutation of the hash key, and sees what the earlier ones have done.
// A record gets its new version only at the commit, so a version other than 0 refers to the record as it was before.
func (b *TransactionBuilder) Guard(hashKey []byte, c Condition) {
	i := b.part(hashKey)
	earlier := b.Parts[i].Do
	if !c.NamesVersion() && LastChange(earlier, c.SortKey) != nil {
		c.After = uint32(len(earlier))
	}
	b.If(hashKey, c)
}

// Do adds a mutation.
func (b *TransactionBuilder) Do(hashKey []byte, m Mutation) {
	i := b.part(hashKey)
	b.mutations = append(b.mutations, itemPlace{i, len(b.Parts[i].Do)})
	b.Parts[i].Do = append(b.Parts[i].Do, m)
}

// WrittenAs gives the last mutation, an update, its expr.Update.AsWritten. It ignores nil.
func (b *TransactionBuilder) WrittenAs(update []byte) {
	if update == nil {
		return
	}
	if b.asWritten == nil {
		b.asWritten = map[itemPlace][]byte{}
	}
	b.asWritten[b.mutations[len(b.mutations)-1]] = update
}

// LastChange returns the last mutation that may change the record with a sort key, or nil.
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

// FailedCondition returns the number of the condition, counted from 0, at which the transaction has ended, or -1.
func (b *TransactionBuilder) FailedCondition(v *Verdict) int {
	return slices.Index(b.conditions, itemPlace{v.Part, v.Index})
}

// FailedMutation is FailedCondition for the mutations.
func (b *TransactionBuilder) FailedMutation(v *Verdict) int {
	if v.Part < 0 || v.Part >= len(b.Parts) {
		return -1
	}
	return slices.Index(b.mutations, itemPlace{v.Part, v.Index - len(b.Parts[v.Part].If)})
}

// Records returns the record of each KindGet and KindAdd of a transaction that was done, in their order. ok is false
// if the verdict lacks any.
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

// Detail returns the text of an error without the name of its class in front, for a front that states the class in
// the terms of its own protocol.
func Detail(err error) string {
	if class := Class(err); class != nil {
		return strings.TrimPrefix(err.Error(), class.Error()+": ")
	}
	return err.Error()
}
