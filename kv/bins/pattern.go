package bins

import (
	"cmp"
	"errors"
	"sync"

	"github.com/arionkv/arion/kv/unicode15/icu"
	"github.com/arionkv/arion/kv/unicode15/regex"
)

// From release.OriginalResults on, the patterns of text operations follow ICU. An evaluation pays once for compiling
// each pattern, and for the steps that its searches really take. Earlier levels use textCall.regexp.

// The flags of a text operation with a pattern. The lower four bits are those of icu.Flags.
const (
	patternSyntaxFlags = icu.IgnoreCase | icu.Multiline | icu.DotAll | icu.UnixLines
	patternEveryMatch  = 16
)

// perPatternStep is what a Meter charges for a step of a search. The budget charges 1.
const perPatternStep = 8

type patternKey struct {
	source string
	flags  icu.Flags
}

func newPatternKey(source string, flags int64) patternKey {
	return patternKey{source, icu.Flags(flags) & patternSyntaxFlags}
}

// compiledPattern is the result of icu.Compile.
type compiledPattern struct {
	key patternKey
	*icu.Pattern
	cost int
	err  error
}

// A patternCache shares compiled patterns among records and requests. It does not affect results, because an
// evaluation is charged the same cost whether or not a pattern was cached.
type patternCache struct {
	mu       sync.RWMutex
	patterns map[patternKey]*compiledPattern
	cost     int
}

// maxCachedCost limits the total cost, and thus the memory, of the cached patterns. A full cache is emptied.
const maxCachedCost = 16 << 20

var recentPatterns patternCache

func (c *patternCache) compile(key patternKey) *compiledPattern {
	c.mu.RLock()
	p := c.patterns[key]
	c.mu.RUnlock()
	if p != nil {
		return p
	}
	p = &compiledPattern{key: key}
	p.Pattern, p.cost, p.err = icu.Compile(key.source, key.flags)
	if p.err != nil || p.cost > maxCachedCost {
		return p
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.patterns == nil || c.cost+p.cost > maxCachedCost {
		c.patterns, c.cost = map[patternKey]*compiledPattern{}, 0
	}
	c.patterns[key] = p
	c.cost += p.cost
	return p
}

// paidPatterns holds the patterns for which one evaluation has been charged. Most evaluations have only one.
type paidPatterns struct {
	first  *compiledPattern
	others map[patternKey]*compiledPattern
	// rejected is the reason why an operation has refused a pattern or a replacement; see Filter.Decide.
	rejected error
}

// get returns a pattern, and charges for it on first use. It returns nil if the budget or the Meter is exhausted.
func (paid *paidPatterns) get(key patternKey, left *budget, meter *Meter) *compiledPattern {
	switch {
	case left.exhausted() || meter.Exceeded():
		return nil
	case paid.first != nil && paid.first.key == key:
		return paid.first
	case paid.others[key] != nil:
		return paid.others[key]
	}
	p := recentPatterns.compile(key)
	if !left.spend(p.cost) || !meter.addPattern(regex.Work(p.cost)) {
		return nil
	}
	switch {
	case paid.first == nil:
		paid.first = p
	case paid.others == nil:
		paid.others = map[patternKey]*compiledPattern{key: p}
	default:
		paid.others[key] = p
	}
	return p
}

// pattern returns a compiled pattern, or nil if the operation has failed.
func (c *textCall) pattern(source string, flags int64) *icu.Pattern {
	p := c.patterns.get(newPatternKey(source, flags), c.left, c.meter)
	if !c.require(p != nil, Parameter) || !c.accepts(p.err) {
		return nil
	}
	return p.Pattern
}

// accepts fails the operation if err, which concerns a pattern or a replacement, is not nil.
func (c *textCall) accepts(err error) bool {
	c.patterns.rejected = cmp.Or(c.patterns.rejected, err)
	return c.requireFor(err == nil, Parameter, SubPattern)
}

// stepsLeft returns the number of steps that a search may take.
func (c *textCall) stepsLeft() int {
	if c.meter == nil {
		return int(*c.left)
	}
	return min(int(*c.left), int(maxPatternWork-c.meter.patterns)/perPatternStep)
}

// spendSteps charges for a search, and reports whether it stayed within stepsLeft.
func (c *textCall) spendSteps(steps int) bool {
	metered := c.meter.addPattern(regex.Work(steps) * perPatternStep)
	return c.spend(steps) && c.require(metered, Parameter)
}

func (c *textCall) matchesPattern(source string, flags int64) bool {
	p := c.pattern(source, flags)
	if p == nil {
		return false
	}
	found, steps := p.Match(c.text, c.stepsLeft())
	return c.spendSteps(steps) && found
}

func (c *textCall) replacePattern(source, with string, flags int64) string {
	p := c.pattern(source, flags)
	if p == nil {
		return ""
	}
	result, steps, err := p.Replace(c.text, icu.Replacement{
		With: with, All: flags&patternEveryMatch != 0, MaxSteps: c.stepsLeft(), MaxBytes: c.args.maxBytes,
	})
	switch {
	case !c.spendSteps(steps):
	case errors.Is(err, icu.ErrTooLong):
		c.spend(c.args.maxBytes) // the bytes that were produced
		c.require(false, TooBig)
	default:
		c.accepts(err)
	}
	return result
}
