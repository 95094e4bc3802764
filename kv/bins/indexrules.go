package bins

import "github.com/arionkv/arion/kv/release"

// An index keeps the rules under which it was created, whereas a filter follows the cluster's release level. This
// file decides whether the two can give different results. Apply does not depend on that decision.

// AdoptRules gives a new index the rules of a release level. The index is marked as Corrected only if those rules
// can affect its expression, so that clusters at the previous level can receive all other indexes.
func (x *Index) AdoptRules(level int32) {
	x.Revised = x.Expression != "" && release.Aerospike82.In(level)
	x.Corrected = release.OriginalResults.In(level) && correctionsAffect([]byte(x.Expression), 0)
}

// AgreesWithFilters reports whether the index holds the values that a filter computes at a release level. If it does
// not, a query that used the index instead of a scan could miss records.
func (x *Index) AgreesWithFilters(level int32) bool {
	current := *x
	current.AdoptRules(level)
	return x.ReleaseLevel() >= current.ReleaseLevel() && x.ReleaseLevel() <= level
}

// correctionsAffect reports whether release.OriginalResults may have changed the value of an encoded expression.
func correctionsAffect(e []byte, depth int) (affected bool) {
	const quote, callCode = 126, 127
	if next(e).kind != kindList {
		return false
	}
	a, code := call(e)
	switch {
	case depth > maxDepth:
		return true
	case code == quote:
		return false
	case code == callCode:
		a.any() // the type of the result
		module, request := a.integer(), a.any()
		affected = correctionsAffectCall(module, request, depth+1)
	}
	return affected || correctionsAffectAny(a, depth+1)
}

// correctionsAffectAny is correctionsAffect for the remaining arguments.
func correctionsAffectAny(a arguments, depth int) bool {
	for a.left > 0 && !a.bad {
		if correctionsAffect(a.any(), depth) {
			return true
		}
	}
	return a.bad
}

// correctionsAffectCall is correctionsAffect for an operation. It lists the operations that are known to be
// unchanged, and treats all others as affected.
func correctionsAffectCall(module int64, request []byte, depth int) bool {
	const changes = 0x40
	q := new(scope).parse(request)
	for _, s := range q.path {
		if s.kind&stepMake != 0 || (s.kind&stepHow != stepByKey && s.kind&stepHow != stepByIndex) {
			return true
		}
	}
	unchanged := false
	switch module {
	case moduleText, moduleText | changes:
		const matches, overwrite, replaceMatches = 16, 51, 66
		unchanged = q.number != matches && q.number != overwrite && q.number != replaceMatches
	case moduleCDT:
		const listByIndex, mapByKey, mapByIndex = 19, 97, 98
		switch q.number {
		case numberOfSize, numberOfLen, numberOfCount:
			unchanged = true
		case listByIndex, mapByKey, mapByIndex:
			unchanged = q.args.integer()&returnInverted == 0
		}
	}
	return !unchanged || correctionsAffectAny(q.args, depth)
}
