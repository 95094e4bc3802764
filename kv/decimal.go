package kv

// Pegasus parses integers as C does, so 0120 is 80 and 0x10 is 16. Writes from Pegasus clients keep that
// behaviour. Arion's own client always uses decimal, which its writes record with a flag in the raft log.

// UseOwnRules sets flags on w so that the write follows Arion's semantics instead of Pegasus's. It is meant for writes
// from Arion's own client.
func UseOwnRules(w Write) {
	UseDecimal(w)
	UseKeepPermanent(w)
}

// UseKeepPermanent sets Add.KeepPermanent if w is an Add.
func UseKeepPermanent(w Write) {
	if add, ok := w.(*Add); ok {
		add.KeepPermanent = true
	}
}

// UseDecimal makes the increment or the integer comparisons in w parse values as decimal only.
func UseDecimal(w Write) {
	switch w := w.(type) {
	case *Add:
		w.Decimal = true
	case *Mutate:
		w.If.Decimal = w.If.Test.ofIntegers()
	case *Txn:
		for i := range w.If {
			w.If[i].Decimal = w.If[i].Test.ofIntegers()
		}
	}
}

func (t Test) ofIntegers() bool { return t >= IfIntLess && t <= IfIntGreater }

// secondFlag is the mask for the second-lowest bit of an encoded flags byte. The lowest bit is already used by
// an older flag, such as Add.KeepExpire or Condition.Show.
const secondFlag = 2

func appendFlags(dst []byte, lowest, second bool) []byte {
	if dst = appendBool(dst, lowest); second {
		dst[len(dst)-1] |= secondFlag
	}
	return dst
}

// flags decodes a byte written by appendFlags.
func (f *fields) flags() (lowest, second bool) {
	b := f.Byte()
	f.failIf(b > 1|secondFlag)
	return b&1 != 0, b&secondFlag != 0
}
