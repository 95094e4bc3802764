package shard

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// The wipes and truncations of one table apply to every table that a duplication connects with it, in either direction.
// Before it connects two tables, a tool therefore checks each table's rules against the other's records.

const (
	// hiddenByWork limits one call of findLive. A record costs its size, recordWork, and ruleWork for each rule.
	hiddenByWork         = 32 << 20
	recordWork, ruleWork = 256, 8
)

func rulesPage(st *apply.State, slots key.Slots) []byte {
	return apply.AppendRules(apply.AppendRules(nil, st.Swept, slots, st.Version()), st.Drops, slots, st.Version())
}

// CopiedRules returns the page of wipes and truncations with which a full copy of the shard would begin.
func (p *Shard) CopiedRules() ([]byte, error) {
	h, err := p.Acquire()
	if err != nil {
		return nil, kv.ErrUnknown
	}
	defer h.Release()
	slots := p.Slots()
	st, err := apply.Load(h, slots)
	return rulesPage(&st, slots), err
}

// HiddenBy reports whether another shard's CopiedRules would hide a live record at or after the stored key from. If it
// has neither found such a record nor finished, next is the key at which to continue.
func (p *Shard) HiddenBy(page, from []byte) (hidden bool, next []byte, _ error) {
	rules, covered, err := decodeRules(page)
	if err != nil {
		return false, nil, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	if !covered.Valid() {
		return false, nil, nil
	}
	lower, upper := covered.Bounds()
	return p.findLive(larger(lower, from), upper, ruleWork*len(rules), func(k, value []byte, h record.Header) bool {
		return slices.ContainsFunc(rules, func(r copiedRule) bool { return r.hides(k, value, h.WriteTimeMS) })
	})
}

// FindLeftover calls match for the live records in [from, to) that are missing from a part of a full copy, until match
// returns true. The key is valid only during the call. If FindLeftover has neither found a match nor finished, next is
// the key at which to continue.
func (p *Shard) FindLeftover(
	part *kv.Duplicate, from, to []byte, match func(stored []byte, h record.Header) bool,
) (found bool, next []byte, _ error) {
	copied := map[string]bool{}
	err := part.Each(func(_ uint64, c *feed.Change) error {
		copied[string(c.Key)] = true
		return nil
	})
	if err != nil {
		return false, nil, err
	}
	found, next, err = p.findLive(from, to, 0, func(k, _ []byte, h record.Header) bool {
		return !copied[string(k)] && match(k, h)
	})
	if !p.Slots().Holds(part.Slots) { // a split may have taken records away during the search
		return false, nil, kv.ErrForeign
	}
	return found, next, err
}

func larger(a, b []byte) []byte { return slices.MaxFunc([][]byte{a, b}, bytes.Compare) }

// findLive searches the shard's live records in [from, to) for a match, each test for which costs matchWork.
func (p *Shard) findLive(
	from, to []byte, matchWork int, matches func(k, value []byte, h record.Header) bool,
) (found bool, next []byte, _ error) {
	h, err := p.Acquire()
	if err != nil {
		return false, nil, kv.ErrUnknown
	}
	defer h.Release()
	slots := p.Slots()
	st, err := apply.Load(h, slots)
	lower, upper := slots.Bounds()
	o := engine.IterOptions{Lower: larger(lower, from), Bulk: true, Label: "duplicate"}
	o.Upper = slices.MinFunc([][]byte{upper, to}, bytes.Compare)
	if err != nil || bytes.Compare(o.Lower, o.Upper) >= 0 {
		return false, nil, err
	}
	work, nowSec := 0, p.NowSec()
	err = scanRecords(h, o, func(k, value []byte, stored record.Header) error {
		if work > hiddenByWork {
			next = bytes.Clone(k)
			return errEnough
		}
		work += len(value) + recordWork + matchWork
		found = eval.Visible(nowSec, st.Drops, k, value, stored.Expire, stored.Index, stored.WriteTimeMS) &&
			matches(k, value, stored)
		if found {
			return errEnough
		}
		return nil
	})
	p.NoteDamage(err)
	return found, next, err
}

// A copiedRule is a wipe or a truncation of another table.
type copiedRule struct {
	beforeMS uint64
	slots    key.Slots
	wipe     *kv.WipeRule // nil for a truncation
	set      []byte       // of a truncation; empty means all sets
}

// decodeRules returns the rules in a page, and the smallest range that includes all their slots.
func decodeRules(page []byte) (rules []copiedRule, covered key.Slots, _ error) {
	covered.From = key.SlotCount
	err := (&kv.Duplicate{Page: page}).Each(func(_ uint64, c *feed.Change) (err error) {
		r := copiedRule{beforeMS: c.TimeMS, slots: c.Slots, set: c.Key}
		if c.Kind != feed.Drop {
			r.wipe = new(kv.WipeRule)
			*r.wipe, err = kv.DecodeWipeRule(c.Key)
		}
		rules = append(rules, r)
		covered = key.Slots{From: min(covered.From, c.Slots.From), To: max(covered.To, c.Slots.To)}
		return err
	})
	return rules, covered, err
}

func (r *copiedRule) hides(stored, value []byte, writtenMS uint64) bool {
	if writtenMS >= r.beforeMS || !r.slots.Owns(stored) {
		return false
	}
	if r.wipe != nil {
		_, _, sortKey, err := key.DecodeStored(stored)
		return err == nil && r.wipe.Matches(sortKey, writtenMS)
	}
	decoded, err := row.Decode(value)
	return err == nil && (len(r.set) == 0 || bytes.Equal(r.set, decoded.Set))
}
