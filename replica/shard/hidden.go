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
	// hiddenByWork limits one call of HiddenBy. A record costs its size, recordWork, and ruleWork for each rule.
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
	h, err := p.Acquire()
	if err != nil {
		return false, nil, kv.ErrUnknown
	}
	defer h.Release()
	slots := p.Slots()
	st, err := apply.Load(h, slots)
	covered = key.Slots{From: max(covered.From, slots.From), To: min(covered.To, slots.To)}
	if err != nil || !covered.Valid() {
		return false, nil, err
	}
	o := engine.IterOptions{Bulk: true, Label: "duplicate"}
	o.Lower, o.Upper = covered.Bounds()
	if bytes.Compare(from, o.Upper) >= 0 {
		return false, nil, nil
	} else if bytes.Compare(from, o.Lower) > 0 {
		o.Lower = from
	}
	work, nowSec := 0, p.NowSec()
	err = scanRecords(h, o, func(k, value []byte, stored record.Header) error {
		if work > hiddenByWork {
			next = bytes.Clone(k)
			return errEnough
		}
		work += len(value) + recordWork + ruleWork*len(rules)
		hidden = eval.Visible(nowSec, st.Drops, k, value, stored.Expire, stored.Index, stored.WriteTimeMS) &&
			slices.ContainsFunc(rules, func(r copiedRule) bool { return r.hides(k, value, stored.WriteTimeMS) })
		if hidden {
			return errEnough
		}
		return nil
	})
	p.NoteDamage(err)
	return hidden, next, err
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
