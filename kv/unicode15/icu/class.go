package icu

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// A class is a set of code points, with a bitmap of its ASCII members.
type class struct {
	ascii [2]uint64
	set   unicode15.Set
}

func newClass(set unicode15.Set) *class {
	c := &class{set: set}
	for i := 0; i < len(set) && set[i] < utf8.RuneSelf; i += 2 {
		for r := set[i]; r < min(set[i+1], utf8.RuneSelf); r++ {
			c.ascii[r/64] |= 1 << (r % 64)
		}
	}
	return c
}

func (c *class) has(r rune) bool {
	if r < utf8.RuneSelf {
		return c.ascii[r>>6&1]>>(r&63)&1 != 0
	}
	return c.set.Has(r)
}

// isSingle reports whether the class is one code point that a text can contain.
func (c *class) isSingle() bool {
	return len(c.set) == 2 && c.set[1] == c.set[0]+1 && utf8.ValidRune(c.set[0])
}

func single(r rune) unicode15.Set { return unicode15.Set{r, r + 1} }

var lineTerminators = unicode15.Set{'\n', '\r' + 1, 0x85, 0x86, 0x2028, 0x202a}

// categories returns the union of general categories.
func categories(names ...string) (all unicode15.Set) {
	for _, name := range names {
		set, _ := unicode15.Class(name, false)
		all = all.Union(set)
	}
	return all
}

// properties holds the named sets that unicode15.Class lacks. The names of POSIX have the definitions of Unicode
// Technical Standard 18, as in ICU.
var properties = sync.OnceValue(func() map[string]unicode15.Set {
	alphabetic, space := unicode15.Alphabetic(), unicode15.WhiteSpace()
	digit := categories("Nd")
	graph := space.Union(categories("Cc", "Cs", "Cn")).Complement()
	joiners, hexLetters := unicode15.Set{0x200c, 0x200e}, unicode15.Set{'A', 'G', 'a', 'g', 'Ａ', 'Ｇ', 'ａ', 'ｇ'}
	return map[string]unicode15.Set{
		"alpha": alphabetic, "alphabetic": alphabetic,
		"lower": unicode15.Lowercase(), "lowercase": unicode15.Lowercase(),
		"upper": unicode15.Uppercase(), "uppercase": unicode15.Uppercase(),
		"space": space, "whitespace": space,
		"digit":  digit,
		"alnum":  alphabetic.Union(digit),
		"xdigit": digit.Union(hexLetters),
		"blank":  categories("Zs").Union(single('\t')),
		"graph":  graph,
		"print":  graph.Union(categories("Zs")),
		"word":   alphabetic.Union(categories("M", "Nd", "Pc")).Union(joiners),
	}
})

// escapedSets holds the sets of \d, \w and the like by their letter.
var escapedSets = sync.OnceValue(func() map[byte]unicode15.Set {
	named := properties()
	sets := map[byte]unicode15.Set{'v': lineTerminators, 'V': lineTerminators.Complement()}
	for letter, name := range map[byte]string{'d': "digit", 'h': "blank", 's': "space", 'w': "word"} {
		sets[letter], sets[letter-'a'+'A'] = named[name], named[name].Complement()
	}
	return sets
})

// namedSet consumes a set such as \w, \p{Lu} or [:alpha:], if the input begins with one.
func (p *parser) namedSet() (set unicode15.Set, found bool) {
	if p.at(`\`) && len(p.rest) > 1 && escapedSets()[p.rest[1]] != nil {
		set, p.rest = escapedSets()[p.rest[1]], p.rest[2:]
		return set, true
	}
	negated, name := p.at(`\P`), ""
	switch {
	case p.skip(`\p{`), p.skip(`\P{`):
		name = p.until("}")
	case p.skip(`\p`), p.skip(`\P`):
		name = string(p.next())
	case p.atPOSIXName():
		p.skip("[:")
		name = p.until(":]")
	default:
		return nil, false
	}
	name, inverted := strings.CutPrefix(name, "^")
	set = p.withOtherCases(p.property(name))
	if negated != inverted {
		set = p.charged(set.Complement())
	}
	return set, true
}

// atPOSIXName reports whether the input begins with [:name:] or [:^name:], where a name begins with a letter or
// digit.
func (p *parser) atPOSIXName() bool {
	if !p.at("[:") {
		return false
	}
	inner, _, closed := strings.Cut(p.rest[len("[:"):], "]")
	name := leadingName(strings.TrimPrefix(inner, "^"))
	return closed && name != "" && strings.HasSuffix(inner, ":") && !strings.Contains(inner, "[")
}

func (p *parser) property(name string) unicode15.Set {
	const perLookup = 8000
	p.cost += perLookup
	key := strings.Map(func(r rune) rune {
		switch {
		case r == ' ' || r == '-' || r == '_':
			return -1
		case 'A' <= r && r <= 'Z':
			return r - 'A' + 'a'
		}
		return r
	}, name)
	set, known := properties()[key]
	if !known {
		set, known = unicode15.Class(key, false)
	}
	if !known {
		p.fail("the character class %s is not supported", unicode15.Quote(name))
	}
	return set
}

// charged adds the cost of having computed a set.
func (p *parser) charged(set unicode15.Set) unicode15.Set {
	p.cost += perBound * len(set)
	return set
}

func (p *parser) union(a, b unicode15.Set) unicode15.Set { return p.charged(a).Union(p.charged(b)) }

const nestedSets = "nested sets and the operators && and -- are not supported; escape a literal [, & or -"

// bracket parses what follows an opening bracket.
func (p *parser) bracket() unicode15.Set {
	negated := p.skip("^")
	var ranges, named unicode15.Set // kept apart, since named sets are large and already include other cases
	for first := true; first || !p.skip("]"); first = false {
		if p.rest == "" {
			p.fail("missing ]")
			return nil
		}
		set, found := p.namedSet()
		if !found {
			ranges = p.union(ranges, p.characterRange())
			continue
		}
		named = p.union(named, set)
		if p.at("-[") || p.at("&[") {
			p.fail(nestedSets)
		}
	}
	set := p.union(named, p.withOtherCases(ranges))
	if negated {
		return p.charged(set.Complement())
	}
	return set
}

// characterRange consumes one character in brackets, or a range such as a-z.
func (p *parser) characterRange() unicode15.Set {
	first := p.character()
	if !p.at("-") || p.at("-]") || p.at("--") {
		return single(first)
	}
	p.skip("-")
	last := p.character()
	if last < first {
		p.fail("the ends of a range are out of order")
		return nil
	}
	return unicode15.Set{first, last + 1}
}

func (p *parser) character() rune {
	if p.at("[") || p.at("&&") || p.at("--") {
		p.fail(nestedSets)
	}
	if p.skip(`\`) {
		return p.escapedRune()
	}
	return p.next()
}

// A casePair is two code points that are equal if case is ignored.
type casePair struct{ letter, other rune }

// casePairs returns all such pairs, sorted.
var casePairs = sync.OnceValue(func() (pairs []casePair) {
	byFolding := map[string][]rune{}
	for bounds := range slices.Chunk(unicode15.WithOtherCase(), 2) {
		for r := bounds[0]; r < bounds[1]; r++ {
			folded := unicode15.Fold(unicode15.Lower(string(r)))
			for _, other := range byFolding[folded] {
				pairs = append(pairs, casePair{r, other}, casePair{other, r})
			}
			byFolding[folded] = append(byFolding[folded], r)
		}
	}
	slices.SortFunc(pairs, func(a, b casePair) int { return cmp.Or(int(a.letter-b.letter), int(a.other-b.other)) })
	return pairs
})

// withOtherCases adds the other cases of the members of a set, if case is ignored.
func (p *parser) withOtherCases(set unicode15.Set) unicode15.Set {
	if p.flags&IgnoreCase == 0 {
		return set
	}
	const perPair, perRange = 64, 64
	pairs := casePairs()
	var others []rune
	for bounds := range slices.Chunk(set, 2) {
		i, _ := slices.BinarySearchFunc(pairs, bounds[0], func(c casePair, r rune) int { return int(c.letter - r) })
		for ; i < len(pairs) && pairs[i].letter < bounds[1]; i++ {
			others = append(others, pairs[i].other)
		}
	}
	p.cost += perPair*len(others) + perRange*len(set)/2
	slices.Sort(others)
	var added unicode15.Set
	for _, r := range slices.Compact(others) {
		if len(added) > 0 && added[len(added)-1] == r {
			added[len(added)-1]++
		} else {
			added = append(added, r, r+1)
		}
	}
	return p.union(set, added)
}
