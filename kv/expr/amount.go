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

// encodeNormalised rewrites the increment amounts of validated actions in the format that is used for sums.
// This is needed because an amount is stored verbatim when the field is missing. It returns the new encoding
// and, if it differs, the original encoding.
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
