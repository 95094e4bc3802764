package aerospike

import (
	"sync"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
)

// Each request of a transaction names a namespace, and a swap or a rename can give that name to another table
// between two requests. Servers learn of the change at different times, so the requests can even alternate between
// the tables. A transaction therefore belongs to the table that has its monitor:
//
//   - A write is rejected in any other table, because the commit would not cover its lock.
//   - A roll forward goes to that table, or fails. If it succeeded in another table, where it finds no lock, the
//     client would delete the monitor, and the servers would roll the real lock back.
//
// The other requests need no check. In the wrong table they fail for lack of a monitor, or leave their work to the
// resolver.

// txnKey identifies a transaction.
type txnKey struct {
	namespace string
	id        uint64
}

// txnTableSlots is the number of transactions whose tables a server remembers. It is prime, because some clients use
// only odd ids. A transaction that loses its slot costs one more request to its monitor.
const txnTableSlots = 8191

// txnTables caches the id of the table in which this server has found a transaction's monitor. The zero value is
// ready to use.
type txnTables struct {
	mu    sync.Mutex
	slots [txnTableSlots]struct {
		txnKey
		table int32
	}
}

// get returns 0 if the table is unknown.
func (t *txnTables) get(k txnKey) int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slot := &t.slots[k.id%txnTableSlots]; slot.txnKey == k {
		return slot.table
	}
	return 0
}

func (t *txnTables) put(k txnKey, table int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	slot := &t.slots[k.id%txnTableSlots]
	slot.txnKey, slot.table = k, table
}

func (c *command) txnKey() txnKey {
	return txnKey{string(c.request.Fields.Get(aerospike.FieldNamespace)), c.txn.step.ID}
}

// needsTable reports whether c must be bound to its transaction's table, and has not been yet.
func (c *command) needsTable() bool {
	t := c.txn
	return t != nil && t.table == 0 && len(c.answer) == 0 && (t.step.Do.Writes() || t.step.Do == kv.TxnRollForward)
}

// ignoresName reports whether c goes to its transaction's table even if that table has another name by now.
func (c *command) ignoresName() bool {
	return c.txn != nil && c.txn.table != 0 && c.writes() && c.txn.step.Do.Ends()
}

// bindToTables sets the table of each command that needs one. If the table is not cached, it looks for the monitor in
// the table that now has the name, and refuses the command unless the monitor is there.
func (s *session) bindToTables(commands []*command, now time.Time, timeout time.Duration) {
	var unbound map[txnKey][]*command
	for _, c := range commands {
		if !c.needsTable() {
			continue
		}
		k := c.txnKey()
		c.txn.table = s.front.txnTables.get(k)
		if c.txn.table == 0 {
			if unbound == nil {
				unbound = map[txnKey][]*command{}
			}
			unbound[k] = append(unbound[k], c)
		}
	}
	for k, waiting := range unbound {
		table, code := s.findMonitor(k, waiting[0], now, timeout)
		for _, c := range waiting {
			c.txn.table = table
			if code != aerospike.OK {
				c.refuse(code)
			}
		}
	}
}

// findMonitor returns the table of a transaction's monitor, or the code with which to refuse c. It sends a step that
// leaves the monitor unchanged: an empty extension before a write, and a fence after the commit.
func (s *session) findMonitor(k txnKey, c *command, now time.Time, timeout time.Duration) (table int32, code uint8) {
	probe := s.front.newCommand(s)
	defer s.front.release(probe)
	probe.request, probe.deadline = aerospike.Message{Info2: aerospike.Info2Write}, c.deadline
	probe.request.AddField(aerospike.FieldNamespace, []byte(k.namespace))
	probe.set, probe.digest = []byte(aerospike.MonitorSet), aerospike.MonitorDigest(k.id)
	probe.stored = appendStored(probe.stored[:0], probe.digest)
	probe.txn = &txnPart{step: kv.TxnStep{Do: kv.TxnExtend, Key: probe.stored}, probes: true}
	want := aerospike.OK
	if c.txn.step.Do == kv.TxnRollForward {
		probe.txn.step.Do, want = kv.TxnFence, txn.Committed
	}
	s.run([]*command{probe}, now, timeout)
	if probe.result() != want {
		return 0, probe.result()
	}
	s.front.txnTables.put(k, probe.txn.reached)
	return probe.txn.reached, aerospike.OK
}

// noteMonitors caches the tables of the monitors that commands have opened.
func (s *session) noteMonitors(commands []*command) {
	for _, c := range commands {
		if c.txn != nil && c.txn.step.Do == kv.TxnOpen && c.result() == aerospike.OK {
			s.front.txnTables.put(c.txnKey(), c.txn.reached)
		}
	}
}
