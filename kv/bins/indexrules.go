package bins

import (
	"math"
	"slices"

	"github.com/arionkv/arion/kv/release"
)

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
	const firstRelation, lastRelation, divide, least, greatest, quote, callCode = 1, 6, 23, 50, 51, 126, 127
	if next(e).kind != kindList {
		return isUnsorted(e)
	}
	a, code := call(e)
	switch {
	case depth > maxDepth:
		return true
	case code == quote:
		return isUnsorted(a.any())
	case code == divide:
		affected = a.left > 2 && !hasSmallDivisors(a)
	case code >= firstRelation && code <= lastRelation, code == least, code == greatest:
		affected = mayBeFloats(a)
	case code == callCode:
		a.any() // the type of the result
		module, request := a.integer(), a.any()
		affected = correctionsAffectCall(module, request, depth+1)
	}
	return affected || correctionsAffectAny(a, depth+1)
}

// hasSmallDivisors reports whether all operands after the first are positive integer constants whose product does
// not overflow. Dividing by each in turn then gives the same result as dividing by their product.
func hasSmallDivisors(a arguments) bool {
	a.any()
	for product := int64(1); a.left > 0; {
		divisor := a.integer()
		if a.bad || divisor <= 0 || divisor > math.MaxInt64/product {
			return false
		}
		product *= divisor
	}
	return true
}

// isUnsorted reports whether a literal is not in the order in which it would be stored.
func isUnsorted(literal []byte) bool {
	c := check{rest: literal}
	return c.value(0) && c.disorder
}

// mayBeFloats reports whether none of the operands, which all have the same type, is known to have another type.
func mayBeFloats(a arguments) bool {
	for a.left > 0 && !a.bad {
		// An operand that uses a variable does not compile on its own.
		if c, valid := compile(a.any(), new(maxWork)); valid && c.is != typeUnknown {
			return c.is == typeFloat
		}
	}
	return true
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
	unchanged := false
	switch module {
	case moduleText, moduleText | changes:
		const matches, overwrite, replaceMatches = 16, 51, 66
		unchanged = q.number != matches && q.number != overwrite && q.number != replaceMatches
		unchanged = unchanged && (module == moduleText || len(q.path) == 0)
	case moduleBits:
		unchanged = true
	case moduleCDT:
		unchanged = isUnchangedRead(q.number, q.args)
	}
	return !unchanged || correctionsAffectAny(q.args, depth)
}

// isUnchangedRead reports whether release.OriginalResults has kept the result of a read of a list or map.
func isUnchangedRead(number int64, a arguments) bool {
	i := slices.IndexFunc(gets, func(g get) bool { return int64(g.get) == number })
	switch {
	case i < 0:
		return number == numberOfSize || number == numberOfLen || number == numberOfCount
	case gets[i].returns != 0:
		return true
	}
	returns := a.integer()
	return !a.bad && returns&returnInverted == 0 && returns != returnRank && returns != returnReverseRank
}
