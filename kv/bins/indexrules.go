package bins

import (
	"math"
	"slices"
)

// An index keeps the rules under which it was created, whereas a filter follows the current rules. This
// file decides whether the two can give different results. Apply does not depend on that decision.

// AdoptRules gives a new index the current rules. The index is marked as Corrected only if those rules
// can affect its expression, so that clusters at the previous level can receive all other indexes.
func (x *Index) AdoptRules() {
	x.Revised = x.Expression != ""
	x.Corrected = correctionsAffect([]byte(x.Expression), 0)
}

// AgreesWithFilters reports whether the index holds the values that a filter computes. If it does not,
// a query that used the index instead of a scan could miss records.
func (x *Index) AgreesWithFilters() bool {
	current := *x
	current.AdoptRules()
	return x.ReleaseLevel() >= current.ReleaseLevel()
}

// correctionsAffect reports whether release.OriginalResults may have changed the value of an encoded expression.
func correctionsAffect(e []byte, depth int) (affected bool) {
	if next(e).kind != kindList {
		return isUnsorted(e)
	}
	a, code := call(e)
	switch {
	case depth > maxDepth:
		return true
	case code == callQuote:
		return isUnsorted(a.any())
	case code == callDivide:
		affected = a.left > 2 && !hasSmallDivisors(a)
	case code >= callEqual && code <= callLessOrEqual, code == callMin, code == callMax:
		affected = mayBeFloats(a)
	case code == callModule:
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
	q := new(scope).parse(request)
	unchanged := false
	switch module {
	case moduleText, moduleText | moduleChanges:
		unchanged = q.number != textMatches && q.number != textOverwrite && q.number != textReplaceMatches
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
