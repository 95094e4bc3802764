package expr

import "slices"

// The rank of a value is the key by which an order sorts it. It equals the value's index key, except that a timestamp
// has the key of its canonical text, and that a long string is complete.

// ranksTimes reports whether an order sorts the path's timestamps by their instants. Keys keep their byte order, and
// the result of time is already canonical.
func (p *path) ranksTimes() bool {
	return p.root != rootHashKey && p.root != rootSortKey && (p.function == noFunction || p.function == functionNoCase)
}

// RanksTimes reports whether the ranks of the timestamps at the ith path of p can differ from their index keys.
func RanksTimes(p *Paths, i int) bool { return p.list[i].path.ranksTimes() }

// AppendRank appends the rank of the value at the ith path of p.
func (d *Document) AppendRank(dst []byte, p *Paths, i int) []byte {
	x := d.Value(p, i)
	if !x.IsText() {
		return x.AppendKey(dst)
	}
	if t, ok := parseTimestamp(x.v.data); ok && p.list[i].path.ranksTimes() {
		return t.appendKey(dst)
	}
	return append(appendEscaped(append(dst, byte(kindText)), x.v.data), 0, 1)
}

// AppendTimeKey appends the rank that a value has before release.Ranks, if the filter compares it with a timestamp.
func (x Value) AppendTimeKey(dst []byte) []byte {
	if x.IsText() && isFormerTimestamp(x.v.data) {
		t, _ := parseTimestamp(x.v.data)
		return t.appendKey(dst)
	}
	return x.AppendKey(dst)
}

func (t instant) appendKey(dst []byte) []byte {
	return append(t.appendText(append(dst, byte(kindText))), 0, 1)
}

// appendRank is t.appendKey for a timestamp of the form. It needs no calendar for a timestamp in UTC.
func (f form) appendRank(dst, text []byte, t instant) []byte {
	if f.offset != 0 {
		return t.appendKey(dst)
	}
	start := len(dst) + 1
	dst = append(append(append(dst, byte(kindText)), text[:minuteLen]...), ":00.000000000Z\x00\x01"...)
	canonical := dst[start:]
	canonical[dateLen] = 'T'
	putDigits(canonical[:secondLen], t.seconds%secondsPerMinute)
	putDigits(canonical[:secondLen+len(".000000000")], int64(t.nanos))
	return dst
}

// keysOfRanks returns a span that contains every key of the form whose value occurs in a span of ranks. Both spans
// begin at the same path, and may go on with further paths.
func (f form) keysOfRanks(ranks Span) Span {
	if !f.isTimestamp() {
		return wholeValues(ranks)
	}
	return f.keysOfInstants(canonicalForm.secondsOfKeys(ranks))
}

// ranksOfKeys is the inverse of keysOfRanks.
func (f form) ranksOfKeys(keys Span) Span {
	if !f.isTimestamp() {
		return wholeValues(keys)
	}
	first, end := f.secondsOfKeys(keys)
	if first >= end {
		return noKeys
	}
	west, east := f.zones()
	return canonicalForm.keysOfSeconds(first-east, end-west)
}

// wholeValues widens a span so that it divides neither the keys of one value, nor the strings that share a cut key.
func wholeValues(s Span) Span {
	if s.Empty() {
		return noKeys
	}
	shared := func(key []byte) []byte { return slices.Clip(key[:min(firstKeyLen(key), 1+KeyCut)]) }
	if to := shared(s.To); len(to) < len(s.To) {
		s.To = WithPrefix(to).To
	}
	return Span{shared(s.From), s.To}
}
