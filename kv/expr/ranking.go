package expr

import (
	"bytes"
	"slices"
)

// A Ranking describes how to read the index of one shard in the order of its ranks. The rank of an entry is its
// position, without the paths that the order ignores, and with ranks in place of the keys of the order's paths.
type Ranking struct {
	// Paths are those of the index.
	Paths *Paths
	// Skip is the number of leading paths to ignore, and Ordered has a bit set for each path that is in the order.
	Skip    int
	Ordered uint8
	Forms   *TimeForms
	// Times, if not nil, belongs to the spans that are read.
	Times   *KeyTest
	Reverse bool
	// Former is set for the ranks of Value.AppendTimeKey, with which only Restrict and Reach can be used.
	Former bool
}

func (r *Ranking) orders(i int) bool { return r.Ordered>>i&1 != 0 }

// movesTimes reports whether the ith path may have timestamps whose ranks differ from their keys.
func (r *Ranking) movesTimes(i int) bool {
	if !r.orders(i) || !r.Paths.list[i].path.ranksTimes() {
		return false
	}
	forms := r.Forms.ofPath(i)
	return forms.hasTimestamps()
}

// settledFrom reports whether the ranks of the ith and all later paths are their keys.
func (r *Ranking) settledFrom(i int) bool {
	for ; i < r.Paths.Len(); i++ {
		f := r.Paths.list[i].path.function
		isShort := f == functionSize || f.isTime()
		if r.movesTimes(i) || (r.orders(i) && !isShort && r.Forms.ofPath(i).cut) {
			return false
		}
	}
	return true
}

// InOrder reports whether every entry has its position as its rank. That is so if r is nil.
func (r *Ranking) InOrder() bool { return r == nil || r.settledFrom(r.Skip) }

// extents divides the values of the ith path into parts that are nearly in the order of their ranks.
func (r *Ranking) extents(i int) []extent {
	if !r.movesTimes(i) {
		return []extent{{form: anyForm}}
	}
	return slices.Concat(otherKinds, r.Forms.ofPath(i).extents)
}

func (r *Ranking) intervals(ranks Span) (set []interval) {
	for _, e := range r.extents(r.Skip) {
		set = append(set, interval{Span: e.keysOfRanks(ranks).And(e.keys)})
		if r.Former && (e.novel || e.anyZone) {
			set = append(set, interval{Span: wholeValues(ranks).And(e.keys)})
		}
	}
	return unite(set)
}

// Restrict returns the parts of sorted spans of positions in which the first ordered value can be within the ranks.
func (r *Ranking) Restrict(spans []Span, ranks Span) []Span {
	return restrict(spans, r.Skip, r.intervals(ranks))
}

// Reach returns a span that contains the positions, without the ignored paths, that any of the rankings would keep in
// Restrict.
func Reach(rankings []*Ranking, ranks Span) Span {
	keys := noKeys
	for _, r := range rankings {
		for _, in := range r.intervals(ranks) {
			keys = keys.hull(in.Span)
		}
	}
	return keys
}

// A Lane is a sequence of index entries that are nearly in the order of their ranks. They are those within a span that
// have one form at one path. All have the same keys for the earlier paths.
type Lane struct {
	// Keys contains the unread positions, and Ranks contains their ranks.
	Keys, Ranks Span

	path    int
	form    form
	settled bool   // the ranks are in the order of the positions
	prefix  []byte // the keys of the earlier paths
	ranked  []byte // their part of the rank
}

// Lanes returns the lanes that contain each entry of a span once, if its rank is within the given ranks. The span
// must have a single key for each ignored path.
func (r *Ranking) Lanes(keys, ranks Span) []Lane {
	return r.divide(Lane{Keys: keys, path: r.Skip, prefix: keys.From[:KeyLen(keys.From, r.Skip)]}, ranks)
}

// divide returns a lane for each form that the given lane has at its path.
func (r *Ranking) divide(all Lane, ranks Span) (lanes []Lane) {
	all.settled = r.settledFrom(all.path)
	keys, ranks := all.Keys.withoutPrefix(all.prefix), ranks.withoutPrefix(all.ranked)
	for _, e := range r.extents(all.path) {
		own := keys.And(e.keys)
		switch {
		case own.Empty():
			continue
		case all.settled:
			own = own.And(ranks)
		default:
			own = own.And(e.keysOfRanks(ranks))
		}
		if e.isTimestamp() && r.Times != nil && r.Times.position == all.path && !own.Empty() {
			matching := noKeys
			for _, in := range intersect(r.Times.intervals(e.form), []interval{{Span: own}}) {
				matching = matching.hull(in.Span)
			}
			own = matching
		}
		l := all
		l.form = e.form
		if l.setKeys(own); !l.Ended() {
			lanes = append(lanes, l)
		}
	}
	return lanes
}

// setKeys takes the unread positions without the lane's prefix.
func (l *Lane) setKeys(keys Span) {
	if l.form.isTimestamp() {
		keys = keys.And(l.form.keysOfSeconds(l.form.secondsOfKeys(keys)))
	}
	ranks := keys
	if !l.settled {
		ranks = l.form.ranksOfKeys(keys)
	}
	l.Keys, l.Ranks = keys.Prefixed(l.prefix), ranks.Prefixed(l.ranked)
}

// Ended reports whether the lane has no unread entries.
func (l *Lane) Ended() bool { return l.Keys.Empty() || l.Ranks.Empty() }

// Advance notes that a lane has been read up to the position last. earlier is nil, or one of the positions before last.
// If both have the same value, that value may have any number of further entries, so they get lanes of their own,
// which Advance returns. seek is true if the lane does not continue directly after last.
func (r *Ranking) Advance(l *Lane, earlier, last []byte, ranks Span) (more []Lane, seek bool) {
	rejected := r.Times != nil && r.Times.position == l.path && !r.Times.Admits(last)
	last = bytes.Clone(last[len(l.prefix):])
	keys := l.Keys.withoutPrefix(l.prefix).And(Span{last, append(slices.Clip(last), 0)}.Beyond(r.Reverse))
	rest := keys
	key := last[:firstKeyLen(last)]
	if !l.settled && earlier != nil && bytes.HasPrefix(earlier[len(l.prefix):], key) {
		rank, f, cut := r.appendRankOfKey(bytes.Clone(l.ranked), l.path, key)
		needed := l.form.includes(f) && !rejected
		if !needed || !cut {
			rest = keys.And(WithPrefix(key).Beyond(r.Reverse))
		}
		if needed && !cut {
			run, prefix := keys.And(WithPrefix(key)).Prefixed(l.prefix), slices.Concat(l.prefix, key)
			more = r.divide(Lane{Keys: run, path: l.path + 1, prefix: prefix, ranked: rank}, ranks)
		}
	}
	l.setKeys(rest)
	left := l.Keys.withoutPrefix(l.prefix)
	if r.Reverse {
		return more, !bytes.Equal(left.To, keys.To)
	}
	return more, !bytes.Equal(left.From, keys.From)
}

// appendRankOfKey takes the key of the ith path. If cut is true, the rank is not complete without the record.
func (r *Ranking) appendRankOfKey(dst []byte, i int, key []byte) (rank []byte, f form, cut bool) {
	text, isText := textOfKey(key)
	if !isText || !r.orders(i) {
		return append(dst, key...), f, false
	}
	f, t := formOf(text)
	if f.isTimestamp() && r.Paths.list[i].path.ranksTimes() {
		return f.appendRank(dst, text, t), f, false
	}
	return append(dst, key...), f, len(text) >= KeyCut
}

// AppendRank appends the rank of the entry at a position within the keys of a lane. ok is false if the entry belongs to
// another lane. If a key is cut, AppendRank calls load for the entry's record, which may return nil to omit the entry.
func (r *Ranking) AppendRank(dst []byte, l *Lane, position []byte, load func() *Document) (rank []byte, ok bool) {
	dst, position = append(dst, l.ranked...), position[len(l.prefix):]
	for i := l.path; !l.settled && r.Ordered>>i != 0; i++ {
		key, start := position[:firstKeyLen(position)], len(dst)
		var f form
		var cut bool
		if dst, f, cut = r.appendRankOfKey(dst, i, key); i == l.path && !l.form.includes(f) {
			return dst, false
		}
		if cut {
			d := load()
			if d == nil {
				return dst, false
			}
			// An expired entry can outlive a change of its record.
			if dst = d.AppendRank(dst[:start], r.Paths, i); !bytes.HasPrefix(dst[start:], key[:len(key)-2]) {
				return dst, false
			}
		}
		position = position[len(key):]
	}
	return append(dst, position...), true
}
