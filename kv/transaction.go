package kv

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// The limits of a Transaction.
const (
	MaxTransactionKeys = 100
	// MaxPipelineKeys takes the place of MaxTransactionKeys for a Transaction that is a Pipeline.
	MaxPipelineKeys = 256
	// MaxTransactionBytes bounds the encoded parts, with a hash key counted once for each record that it names.
	MaxTransactionBytes = 4 << 20
	// MaxBatchKeys and MaxBatchBytes are the limits of a Transaction that is a Batch. All its bytes fit one log entry.
	MaxBatchKeys  = 10_000
	MaxBatchBytes = 24 << 20
	// MaxStepKeys bounds the parts of a KeyStep, and so the time for which it holds up its shard.
	MaxStepKeys = 1024
	// MaxTransactionResults bounds what a transaction returns, in bytes. It decides outcomes in apply.
	MaxTransactionResults = 16 << 20
	MaxTransactionIDLen   = 128
	// MaxRanges bounds the range deletes on one hash key. It decides outcomes in apply.
	MaxRanges = 16
	// KeepReceiptSec is for how long the outcome of a transaction with an id is remembered.
	KeepReceiptSec = 10 * 60
)

// The errors of transactions. After each of them nothing has been changed.
var (
	ErrTransactionLevel = fmt.Errorf("%w: transactions across hash keys need release level %d: upgrade all servers, then run cluster finalize",
		ErrInvalid, release.Transactions.Level())
	ErrContended = fmt.Errorf("%w: other transactions have held the hash key for too long", ErrBusy)
	ErrIDReused  = fmt.Errorf("%w: the id has been used for a different transaction, so this one needs another id", ErrInvalid)
)

// Transaction reads and changes several hash keys of one table of model records at one instant, if all its
// conditions hold. It is no Write: a server divides it into steps. See docs/design/0049-transactions-on-records.md.
type Transaction struct {
	// ID, unless it is empty, gives the transaction one outcome, however often its user sends it within
	// KeepReceiptSec. Any text will do, but NewTransactionID saves a step. It is ignored if no part writes.
	ID string
	// Parts have different hash keys.
	Parts []Part
	// Pipeline marks independent commands that a front has joined, and can run one by one instead. It may have
	// MaxPipelineKeys. It ends with object.TooMuch rather than change the expiry of a large hash key, or leave old
	// values out of the feed.
	Pipeline bool
	// Batch raises the limits to MaxBatchKeys and MaxBatchBytes, and needs release.Batches. It is not encoded.
	Batch bool

	asWritten map[itemPlace][]byte // see PartsAsWritten
}

// PartsAsWritten returns the parts with the updates of TransactionBuilder.WrittenAs, or nil if there are none.
// Release 0.11 has sent a transaction in that form, so its receipt may have that fingerprint.
func (t *Transaction) PartsAsWritten() []Part {
	if len(t.asWritten) == 0 {
		return nil
	}
	parts := CloneParts(t.Parts)
	for at, update := range t.asWritten {
		parts[at.part].Do[at.index].Value = update
	}
	return parts
}

// Part is what a Transaction does with one hash key. It has either Ops, or If and Do.
type Part struct {
	// HashKey may be empty only without If and Do.
	HashKey []byte
	// If is evaluated before Do, but see Condition.After. Condition.Show is ignored, and integers are always decimal.
	If []Condition
	// Do is carried out in order, as a branch of a Txn is.
	Do []Mutation
	// Ops are those of an Edit. A failed object.Guard among them ends the transaction as Unmet, and
	// object.TooMuch as Invalid. Any other fault is only the result of its operation.
	Ops []byte
	// Blind says that the results of Ops reveal no stored data, so that the right to write suffices.
	Blind bool
	// Large tells the coordinator that Ops walk over more than object.LargeFields records, which it then keeps out
	// of apply. It is not encoded.
	Large bool
}

// VerdictOn returns what the results of a part's Ops mean for its transaction.
func VerdictOn(results object.Results) Verdict {
	for i := 0; len(results) > 0; i++ {
		switch _, fault := results.Cut(); fault {
		case object.Changed:
			return Verdict{Status: Unmet, Index: i}
		case object.TooMuch:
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

// Reads reports whether the part needs the right to read. A mutation that may fail reveals something of its record.
func (p *Part) Reads() bool {
	if len(p.Ops) > 0 {
		return !p.Blind || !p.Writes()
	}
	return len(p.If) > 0 || len(p.Do) == 0 || MayFail(p.Do) || slices.ContainsFunc(p.Do, func(m Mutation) bool { return m.kind().returns })
}

// Bytes returns what the part counts towards MaxTransactionBytes.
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

// Check returns an error that names what is wrong with the transaction, and wraps ErrTooLarge or ErrInvalid.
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
			return fmt.Errorf("%w: hash key %.64q has two parts in the transaction", ErrInvalid, p.HashKey)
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

// defect says what makes the part invalid, or returns "".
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

// validConditions also requires that conditions between the mutations come in their order.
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

// FirstConditions returns the conditions that come before all mutations. To keep their indexes, it has a condition that
// always holds in place of each other one. The caller must not change the result.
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

// CloneParts returns a copy whose conditions and mutations may be changed. It shares their bytes.
func CloneParts(parts []Part) []Part {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].If, parts[i].Do = slices.Clone(parts[i].If), slices.Clone(parts[i].Do)
	}
	return parts
}

// NewTransactionID returns a random id for a transaction with these parts. It begins with their highest slot, so
// that the outcome is kept in a shard which the transaction visits anyway.
func NewTransactionID(parts []Part) string {
	var slot uint16
	for i := range parts {
		slot = max(slot, parts[i].Slot())
	}
	return fmt.Sprintf("%04x.%s", slot, rand.Text())
}

// SlotOfID returns the slot in which the outcome of a transaction is kept.
func SlotOfID(id string) uint16 {
	if len(id) > 4 && id[4] == '.' {
		if b, err := hex.DecodeString(id[:4]); err == nil {
			return binary.BigEndian.Uint16(b)
		}
	}
	return key.SlotOf(key.Hash([]byte(id), nil))
}

// Verdict is how a Transaction has ended.
type Verdict struct {
	// Status is OK if all of it was done. Otherwise nothing was, and it is
	//   - Unmet if condition Index of Part does not hold, or a Guard of that part has failed;
	//   - Invalid, with a Fault;
	//   - Late if a question about its id has arrived first, and so has cancelled it.
	Status      Status
	Part, Index int
	// Fault is NotInteger, Overflow, TooLarge or a PatchFault for the item Index of Part, counted through If and then Do. It is
	// TooMuch if the transaction reads or changes too many bytes.
	Fault object.Fault
	// Repeated says that this is the remembered outcome of an earlier request with the same id.
	Repeated bool
	// Number is that of its changes in the feed; see feed.Txn.ID.
	Number uint64
	// Results has one element for each part if the Status is OK. It is nil if the verdict is Repeated and
	// the results were larger than MaxReceiptResults.
	Results []PartResult
}

// MaxReceiptResults bounds the results that are remembered with an id, in bytes.
const MaxReceiptResults = 16 << 10

// PartResult is what a Part has read.
type PartResult struct {
	// Got has the record of each KindGet, and the record after each KindAdd, in their order. One that the
	// transaction has written itself has version 0.
	Got []Got
	// Results are those of Ops; see object.Results.
	Results []byte
}
