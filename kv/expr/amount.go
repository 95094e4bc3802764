package expr

import "bytes"

// amount parses the operand of an increment, and negates it if sign is negative. The number is not normalised.
// If the operand is not a number, action.check rejects it later.
func (p *parser) amount(sign int8) []byte {
	operand := p.document()
	if sign > 0 {
		return operand
	}
	if positive, ok := bytes.CutPrefix(operand, []byte{'-'}); ok {
		return positive
	}
	return append([]byte{'-'}, operand...)
}

// encodeNormalised encodes a list of validated actions, after normalising the amount of each increment (for
// example, 19.90 becomes 19.9). An increment of a missing field stores the amount verbatim, so the amount must
// have the same format as a computed sum.
func encodeNormalised(actions []action) []byte {
	for i, a := range actions {
		if a.verb == verbAdd {
			actions[i].operand = numberOf(a.operand).appendDecimal(nil)
		}
	}
	return encodeUpdate(actions)
}
