package kv

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// The limits of a Transaction.
const (
	MaxTransactionKeys = 100
	// MaxPipelineKeys replaces MaxTransactionKeys for a Transaction with Pipeline set.
	MaxPipelineKeys = 256
	// MaxTransactionBytes is the maximum size of the encoded parts. A hash key counts once for every record
	// that is accessed under it.
	MaxTransactionBytes = 4 << 20
	// MaxBatchKeys and MaxBatchBytes are the limits for a Transaction with Batch set. A batch of the maximum
	// size still fits in one log entry.
	MaxBatchKeys  = 10_000
	MaxBatchBytes = 24 << 20
	// MaxStepKeys is the maximum number of parts in a KeyStep. It limits how long one step can block its shard.
	MaxStepKeys = 1024
	// MaxTransactionResults is the maximum size in bytes of a transaction's results. Apply enforces it, so
	// changing it would change the outcome of logged writes.
	MaxTransactionResults = 16 << 20
	MaxTransactionIDLen   = 128
	// MaxRanges is the maximum number of range deletes per hash key. Apply enforces it, so changing it would
	// change the outcome of logged writes.
	MaxRanges = 16
	// KeepReceiptSec is how many seconds the outcome of a transaction with an ID is retained.
	KeepReceiptSec = 10 * 60
)

// Errors that a transaction can return. In each case, the transaction has changed nothing.
var (
	ErrContended = fmt.Errorf("%w: other transactions have held the hash key for too long", ErrBusy)
	ErrIDReused  = fmt.Errorf("%w: the id has been used for a different transaction, so this one needs another id", ErrInvalid)
)

// Transaction atomically reads and changes several hash keys of one table of the records model, provided that
// all its conditions hold. It is not a Write: a server splits it into steps. See
// docs/design/0049-transactions-on-records.md.
type Transaction struct {
	// ID, if not empty, makes the transaction idempotent: if the same user sends it again within
	// KeepReceiptSec, the first outcome is returned. Any string is allowed, but an ID from NewTransactionID
	// saves one step. ID is ignored if no part writes.
	ID string
	// Parts must have distinct hash keys.
	Parts []Part
	// Pipeline marks a group of independent commands that a front has combined, and that it can run
	// individually instead. A pipeline may have up to MaxPipelineKeys hash keys. It fails with object.TooMuch
	// if it would have to change the expiry of a large hash key, or omit old values from the change feed.
	Pipeline bool
	// Batch raises the limits to MaxBatchKeys and MaxBatchBytes. It is not encoded.
	Batch bool
}

// Part is the portion of a Transaction that applies to one hash key. It contains either Ops, or If and Do.
type Part struct {
	// HashKey may only be empty if both If and Do are empty.
	HashKey []byte
	// If lists the conditions, which are evaluated before Do unless Condition.After is set. Condition.Show is
	// ignored, and integers are always parsed as decimal.
	If []Condition
	// Do lists the mutations, which are applied in order, like a branch of a Txn.
	Do []Mutation
	// Ops contains encoded operations, as in an Edit. If an object.Guard fails, the transaction ends with
	// status Unmet. A limit (object.Fault.IsLimit) ends it with status Invalid. Any other fault only affects the
	// result of its own operation.
	Ops []byte
	// Blind is true if the results of Ops reveal no stored data, so that the caller only needs the right to
	// write.
	Blind bool
	// Large indicates that Ops iterate over more than object.LargeFields records, so the coordinator should do
	// that work outside apply. It is not encoded.
	Large bool
}

// VerdictOn returns the transaction's verdict, given the results of one part's Ops. Unless allLimits is set, the only
// limit that counts is object.TooMuch, as in log entries before release.WholeLimits.
func VerdictOn(results object.Results, allLimits bool) Verdict {
	for i := 0; len(results) > 0; i++ {
		switch _, fault := results.Cut(); {
		case fault == object.Changed:
			return Verdict{Status: Unmet, Index: i}
		case fault == object.TooMuch, allLimits && fault.IsLimit():
			return Verdict{Status: Invalid, Index: i, Fault: fault}
		}
	}
	return Verdict{}
}

// Writes reports whether the part may change records.
func (p *Part) Writes() bool {
	if len(p.Ops) > 0 {
		traits, _ := object.Check(p.Ops)
		return traits.Writes
	}
	return anyChanges(p.Do)
}

// Reads reports whether the part requires the right to read. That includes any mutation that can fail,
// because a failure reveals information about the record.
func (p *Part) Reads() bool {
	if len(p.Ops) > 0 {
		return !p.Blind || !p.Writes()
	}
	return len(p.If) > 0 || len(p.Do) == 0 || MayFail(p.Do) || slices.ContainsFunc(p.Do, func(m Mutation) bool { return m.kind().returns })
}

// Bytes returns the size of the part as counted against MaxTransactionBytes.
func (p *Part) Bytes() int { return p.size() + len(p.HashKey)*(len(p.If)+len(p.Do)) }

// Slot returns the slot of the part's hash key.
func (p *Part) Slot() uint16 { return key.SlotOf(key.Hash(p.HashKey, nil)) }

// Writes reports whether any part may change records.
func (t *Transaction) Writes() bool { return anyWrites(t.Parts) }

func anyWrites(parts []Part) bool {
	for i := range parts {
		if parts[i].Writes() {
			return true
		}
	}
	return false
}

// Check validates the transaction. The error describes the problem, and wraps ErrTooLarge or ErrInvalid.
func (t *Transaction) Check() error {
	limit, maxBytes := MaxTransactionKeys, MaxTransactionBytes
	switch {
	case t.Pipeline:
		limit = MaxPipelineKeys
	case t.Batch:
		limit, maxBytes = MaxBatchKeys, MaxBatchBytes
	}
	switch {
	case len(t.Parts) == 0:
		return fmt.Errorf("%w: the transaction is empty", ErrInvalid)
	case len(t.Parts) > limit:
		return fmt.Errorf("%w: the transaction has %d hash keys, and the limit is %d", ErrTooLarge, len(t.Parts), limit)
	case len(t.ID) > MaxTransactionIDLen:
		return fmt.Errorf("%w: the transaction id is %d bytes long, and the limit is %d", ErrInvalid, len(t.ID),
			MaxTransactionIDLen)
	}
	size, seen := 0, make(map[string]bool, len(t.Parts))
	for i := range t.Parts {
		p := &t.Parts[i]
		if defect := p.defect(); defect != "" {
			return fmt.Errorf("%w: hash key %.64q of the transaction %s", ErrInvalid, p.HashKey, defect)
		}
		if seen[string(p.HashKey)] {
			return fmt.Errorf("%w: hash key %.64q appears in more than one part of the transaction", ErrInvalid, p.HashKey)
		}
		if n := CountKind(p.Do, KindRemoveRange); n > MaxRanges {
			return fmt.Errorf("%w: the transaction has %d range deletes on hash key %.64q, and the limit is %d", ErrTooLarge, n, p.HashKey, MaxRanges)
		}
		seen[string(p.HashKey)] = true
		size += p.Bytes()
	}
	if size > maxBytes {
		return fmt.Errorf("%w: the transaction has %d bytes, and the limit is %d", ErrTooLarge, size, maxBytes)
	}
	return nil
}

// defect returns the reason why the part is invalid, or "" if it is valid.
func (p *Part) defect() string {
	switch records := len(p.If)+len(p.Do) > 0; {
	case len(p.HashKey) > key.MaxHashKeyLen:
		return "is too long"
	case records && len(p.HashKey) == 0:
		return "must not be empty"
	case records && len(p.Ops) > 0:
		return "mixes object operations with conditions or mutations"
	case !p.validConditions():
		return "has a malformed condition"
	case slices.ContainsFunc(p.Do, func(m Mutation) bool { return !m.validInTxn() }):
		return "has an unknown kind of write"
	}
	if _, ok := object.Check(p.Ops); !ok && len(p.Ops) > 0 {
		return "has a malformed operation"
	}
	return ""
}

// validConditions reports whether the part's conditions are valid. Conditions that are evaluated between
// mutations must be listed in evaluation order.
func (p *Part) validConditions() bool {
	var done uint32
	for _, c := range p.If {
		if c.After != 0 && (c.After < done || uint64(c.After) > uint64(len(p.Do))) {
			return false
		}
		done, c.After = max(done, c.After), 0
		if !c.validInTxn() {
			return false
		}
	}
	return true
}

// FirstConditions returns the conditions that are evaluated before any mutation is applied. Each later condition
// is replaced with a condition that is always true, so that every condition keeps its position in the slice. The
// caller must not modify the result.
func (p *Part) FirstConditions() []Condition {
	if !slices.ContainsFunc(p.If, func(c Condition) bool { return c.After != 0 }) {
		return p.If
	}
	first := slices.Clone(p.If)
	for i, c := range first {
		if c.After != 0 {
			first[i] = Condition{Test: IfAny, SortKey: c.SortKey}
		}
	}
	return first
}

// CloneParts returns a copy of parts whose conditions and mutations can be modified. The byte slices within
// them are still shared.
func CloneParts(parts []Part) []Part {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].If, parts[i].Do = slices.Clone(parts[i].If), slices.Clone(parts[i].Do)
	}
	return parts
}

// NewTransactionID returns a random ID for a transaction with the given parts. The ID begins with a slot number,
// which determines where the transaction's outcome is stored. The highest slot of the parts is used, so that the
// outcome is stored in a shard that the transaction accesses anyway.
func NewTransactionID(parts []Part) string {
	var slot uint16
	for i := range parts {
		slot = max(slot, parts[i].Slot())
	}
	return fmt.Sprintf("%04x.%s", slot, rand.Text())
}

// SlotOfID returns the slot that stores the outcome of the transaction with the given ID.
func SlotOfID(id string) uint16 {
	if len(id) > 4 && id[4] == '.' {
		if b, err := hex.DecodeString(id[:4]); err == nil {
			return binary.BigEndian.Uint16(b)
		}
	}
	return key.SlotOf(key.Hash([]byte(id), nil))
}

// Verdict is the outcome of a Transaction.
type Verdict struct {
	// Status is OK if the whole transaction was applied. Otherwise nothing was applied, and Status is one of:
	//   - Unmet, if condition Index of Part does not hold, or a Guard in that part failed;
	//   - Invalid, with the reason in Fault;
	//   - Late, if a query for the outcome of its ID arrived first and cancelled it.
	Status      Status
	Part, Index int
	// Fault is NotInteger, Overflow, TooLarge or a PatchFault if item Index of Part failed. Index counts the
	// items of If first, then those of Do. Fault is TooMuch if the transaction reads or changes too many bytes.
	Fault object.Fault
	// Repeated is true if this is the stored outcome of an earlier request with the same ID.
	Repeated bool
	// Number identifies the transaction's changes in the change feed; see feed.Txn.ID.
	Number uint64
	// Results has one element per part if Status is OK. It is nil if Repeated is set and the results were
	// larger than MaxReceiptResults.
	Results []PartResult
}

// MaxReceiptResults is the maximum size in bytes of the results that are stored with an ID.
const MaxReceiptResults = 16 << 10

// PartResult holds the data that a Part returned.
type PartResult struct {
	// Got contains, in order, the record read by each KindGet and the record produced by each KindAdd. A record
	// that the transaction itself has written has version 0.
	Got []Got
	// Results holds the results of Ops; see object.Results.
	Results []byte
}
