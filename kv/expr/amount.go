package expr

import "bytes"

// amount takes the number of an increment, as it is written. Anything else is left for action.check to refuse.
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

// encodeNormalised spells the amounts of checked actions as sums are spelled, since a missing field takes an amount as
// it is. It returns their encoding, and the one from before if that differs.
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

// AsWritten returns the encoding of a parsed update whose amounts keep their spelling, such as 19.90 for 19.9. It is
// nil if that equals Encoded.
func (u *Update) AsWritten() []byte { return u.asWritten }

// NormaliseAmounts turns the result of AsWritten into the result of Encoded. It leaves any other bytes as they are.
func NormaliseAmounts(update []byte) []byte {
	if u, err := DecodeUpdate(update); err == nil {
		update, _ = encodeNormalised(u.actions)
	}
	return update
}
