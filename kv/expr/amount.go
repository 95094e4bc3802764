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
// have the same format as a computed sum. The asWritten result is the encoding before normalisation, or nil if
// no amount changed.
func encodeNormalised(actions []action) (encoded, asWritten []byte) {
	for i, a := range actions {
		if a.verb != verbAdd {
			continue
		}
		normal := numberOf(a.operand).appendDecimal(nil)
		if asWritten == nil && !bytes.Equal(normal, a.operand) {
			asWritten = encodeUpdate(actions)
		}
		actions[i].operand = normal
	}
	return encodeUpdate(actions), asWritten
}

// AsWritten returns the encoding of a parsed update with its increment amounts spelled as in the source text,
// for example 19.90 instead of 19.9. It returns nil if that is the same as Encoded.
func (u *Update) AsWritten() []byte { return u.asWritten }

// NormaliseAmounts converts the result of AsWritten into the result of Encoded. Input that is not a valid
// update is returned unchanged.
func NormaliseAmounts(update []byte) []byte {
	if u, err := DecodeUpdate(update); err == nil {
		update, _ = encodeNormalised(u.actions)
	}
	return update
}
