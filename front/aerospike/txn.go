package aerospike

import (
	"bytes"
	"encoding/binary"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
)

// The client coordinates its own transaction. It maintains the monitor with what look like ordinary
// writes to a record in aerospike.MonitorSet, tags its reads and writes with the transaction id,
// verifies its reads, marks the monitor as committed, and rolls each record forward or back. This
// file recognizes those requests and translates them to kv.TxnStep and kv.TxnGet.

// txnPart is what a command has to do with a transaction over several records. See
// docs/design/0049-transactions-on-records.md.
type txnPart struct {
	step kv.TxnStep
	get  kv.TxnGet
	told aerospike.Txn // in the answer

	table   int32 // the id of the only table that the command may use, or 0; see txntable.go
	reached int32 // the id of the table that has answered
	probes  bool  // the step is the server's search for a monitor, which is not charged to the client
}

const rollBits = aerospike.Info4RollForward | aerospike.Info4RollBack

// readTxn sets c.txn if the command is part of a transaction. done says that nothing more is to
// be read of the command: it is refused, or no ordinary read or write.
func (c *command) readTxn() (code uint8, done bool) {
	m := &c.request
	t, ok := m.Fields.Txn()
	monitor := c.writes() && string(c.set) == aerospike.MonitorSet
	if ok && t.ID == 0 && !monitor && m.Info4&(rollBits|aerospike.Info4Verify) == 0 {
		return aerospike.OK, false
	}
	c.txn = &txnPart{step: kv.TxnStep{Key: c.stored, ID: t.ID, Seen: t.Version}, get: kv.TxnGet{Key: c.stored, ID: t.ID}}
	switch step := &c.txn.step; {
	case !ok || m.Info4&rollBits == rollBits:
	case monitor:
		return c.readMonitor(step), true
	case c.writes() && t.ID != 0:
		return readRecordStep(step, m.Info4, t.Deadline)
	case !c.writes() && m.Info4&rollBits == 0 && (!c.verifies() || t.Version != 0):
		return aerospike.OK, false
	}
	return aerospike.Parameter, true
}

func (c *command) verifies() bool { return c.request.Info4&aerospike.Info4Verify != 0 }

// readRecordStep chooses the action for a transactional write and converts its deadline to the
// store's epoch. The results are those of readTxn.
func readRecordStep(step *kv.TxnStep, info4 byte, deadline uint32) (code uint8, done bool) {
	switch {
	case info4&aerospike.Info4RollForward != 0:
		step.Do = kv.TxnRollForward
	case info4&aerospike.Info4RollBack != 0:
		step.Do = kv.TxnRollBack
	case deadline <= expiryShift: // the client has not opened a monitor
		return aerospike.Parameter, true
	case info4&aerospike.Info4OnlyIfLocks != 0:
		step.Do, step.Seconds = kv.TxnFirstWrite, deadline-expiryShift
	default:
		step.Do, step.Seconds = kv.TxnWrite, deadline-expiryShift
	}
	return aerospike.OK, !step.Do.Writes()
}

// readMonitor finds out what a write to a monitor means. Only servers roll one, see resolver.
func (c *command) readMonitor(step *kv.TxnStep) uint8 {
	switch m := &c.request; {
	case m.Info4&rollBits != 0 && c.session.front.o.Guard.Enter(c.session.who, needs.Need{Scope: needs.ForNodes}) != nil:
		return aerospike.RoleViolation
	case m.Info4&aerospike.Info4RollBack != 0:
		step.Do = kv.TxnFence
	case m.Info4&aerospike.Info4RollForward != 0:
		step.Do = kv.TxnRetire
	case m.Info2&aerospike.Info2Delete != 0:
		step.Do = kv.TxnClose
	default:
		return readMonitorOps(step, m)
	}
	return aerospike.OK
}

// readMonitorOps infers the action from the bins that are written: the commit bin commits, the id
// bin opens the monitor, and digests alone extend it.
func readMonitorOps(step *kv.TxnStep, m *aerospike.Message) uint8 {
	step.Do = kv.TxnExtend
	var additions []bins.Op
	for rest := m.Ops; len(rest) > 0; {
		op, tail, _ := kv.CutOp(rest) // a malformed one has no name
		switch rest = tail; {
		case op.Name == aerospike.MonitorBinCommit && m.OpCount == 1:
			step.Do = kv.TxnCommit
			return aerospike.OK
		case op.Name == aerospike.MonitorBinID && len(op.Value) == 8:
			step.Do, step.ID, step.Seconds = kv.TxnOpen, binary.BigEndian.Uint64(op.Value), m.TTL
			if step.ID == 0 || !bytes.HasSuffix(step.Key, aerospike.MonitorDigest(step.ID)) { // its locks would not find it
				return aerospike.Parameter
			}
		case op.Name == aerospike.MonitorBinDigests:
			additions = append(additions, op)
		default:
			return aerospike.Parameter
		}
	}
	// What the operations add to the list is what they make of an empty one.
	list, _, code := bins.Apply(nil, additions, bins.Env{})
	elements := bins.Index{Bin: aerospike.MonitorBinDigests, Type: bins.ParticleBytes, Of: bins.Elements}
	elements.Values(list, func(digest []byte) bool {
		if len(digest) != aerospike.DigestLen {
			code = aerospike.Parameter
		}
		step.Digests = append(step.Digests, digest...)
		return true
	})
	return code
}

// written saves what the reply must tell the client: the record version that the step saw and, for
// a monitor, the transaction's deadline.
func (t *txnPart) written(out *kv.Outcome) {
	t.told.Version = out.Seen
	if t.step.Do.OnMonitor() && out.Operated.Code == aerospike.OK {
		t.told.Deadline = expiryOf(out.Operated.Expire)
	}
}

// Query implements gate.Caller, for a read in a transaction.
func (c *command) Query(key.Slots) (kv.Query, error) { return &c.txn.get, nil }

// Rows implements gate.Caller. A record that another transaction has locked can be read, but the read
// cannot be verified: that one may be committed already.
func (c *command) Rows(rows kv.Rows) {
	got, seen := &c.txn.get, c.txn.step.Seen
	switch {
	case rows.Status != kv.OK && rows.Status != kv.NotFound:
		c.refuse(statusCodes[rows.Status])
	case seen != 0 && got.Version != 0 && seen != got.Version:
		c.refuse(txn.VersionMismatch)
	case c.verifies() && got.Blocked:
		c.refuse(txn.Blocked)
	case c.verifies():
		c.refuse(aerospike.OK)
	case len(got.Record.Value) > maxIdleAnswer && !c.Afford(len(got.Record.Value)):
		c.refuse(aerospike.Overload)
	default:
		c.txn.told.Version = got.Version
		c.Found(rows.Status, &got.Record, got.NowSec)
	}
	got.Record = kv.Record{} // a batch would hold all its records twice
}
