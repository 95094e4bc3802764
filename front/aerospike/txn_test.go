package aerospike

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/test/gatetest"
)

func (m request) in(t aerospike.Txn) request {
	m.Fields = slices.Clip(m.Fields)
	m.AddTxn(t)
	return m
}

func monitor(id int) request {
	m := about(aerospike.MonitorSet, id).flags(0, aerospike.Info2Write, 0, 0)
	m.TTL = txn.MaxTimeoutSec
	return m
}

// openMonitor announces a write to a record of the set s.
func openMonitor(id, record int) request {
	return monitor(id).op(bins.OpWrite, bins.ParticleInteger, "id", u64(id)).
		op(bins.OpCDTModify, bins.ParticleBytes, "keyds", "\x94\x01\xb5\x04"+digestOf("s", record)+"\x01\x0d")
}

func commit(id int) request { return monitor(id).op(bins.OpWrite, bins.ParticleBool, "fwd", "\x01") }

func rolling(record int, direction byte) request {
	return about("s", record).flags(0, aerospike.Info2Write, 0, direction)
}

// lock begins a transaction that adds 10 to the record with its own number.
func (c *client) lock(id int) aerospike.Txn {
	x, _ := c.call(openMonitor(id, id)).Fields.Txn()
	x.ID, x.Version = uint64(id), 0
	c.expect(aerospike.OK, add("s", id, 10).in(x))
	return x
}

func TestTransactionThroughAFollower(t *testing.T) {
	_, follower := pair(t)
	c := follower.dial("ada") // who has no right on the set of monitors
	c.fill(3)
	seen, _ := c.call(get("s", 1).in(aerospike.Txn{ID: 9})).Fields.Txn()
	verify := about("s", 1).flags(aerospike.Info1Read|aerospike.Info1NoBins, 0, 0, aerospike.Info4Verify).in(seen)
	c.expect(aerospike.OK, verify)

	one, two := c.lock(1), c.lock(2)
	require.Equal(t, []int{11, 1, 1}, c.numbers(batch(get("s", 1).in(one), get("s", 1).in(two), get("s", 1))))
	c.expect(txn.Blocked, verify)
	c.expect(txn.Blocked, add("s", 1, 1).in(two))
	c.expect(aerospike.RoleViolation, monitor(1).flags(0, 0, 0, aerospike.Info4RollBack), "only servers fence")
	c.expect(aerospike.OK, commit(1))
	for range 2 {
		c.expect(aerospike.OK, rolling(1, aerospike.Info4RollForward).in(one))
		c.expect(aerospike.OK, rolling(2, aerospike.Info4RollBack).in(two))
	}
	c.expect(aerospike.OK, remove(aerospike.MonitorSet, 1))
	c.expect(txn.VersionMismatch, verify)
	require.ElementsMatch(t, []int{0, 11, 2}, follower.dial("root").numbers(scan("")))
}

// The monitor is opened through another server, so the follower has to look for it.
func TestStepsNeedTheMonitorInTheirTable(t *testing.T) {
	leader, follower := pair(t)
	follower.register()
	root, c := leader.dial("root"), follower.dial("ada")
	root.fill(3)
	x := root.lock(1)
	stray := aerospike.Txn{ID: 2, Deadline: x.Deadline}
	c.expect(txn.Expired, add("s", 2, 1).in(stray))
	c.expect(txn.Expired, about("s", 2).calling("peek").in(stray))
	c.expect(txn.Expired, rolling(2, aerospike.Info4RollForward).in(stray))
	c.expect(aerospike.OK, rolling(2, aerospike.Info4RollBack).in(stray))

	root.expect(aerospike.OK, commit(1))
	c.expect(aerospike.OK, rolling(1, aerospike.Info4RollForward).in(x))
	require.ElementsMatch(t, []int{0, 11, 2}, root.numbers(scan("s")))
}

func TestMalformedTransactions(t *testing.T) {
	_, c := alone(t)
	x := aerospike.Txn{ID: 1}
	for name, m := range map[string]request{
		"short id":               get("s", 1).with(aerospike.FieldTransaction, "\x01"),
		"write without deadline": add("s", 1, 1).in(x),
		"both directions":        rolling(1, rollBits).in(x),
		"roll without id":        rolling(1, aerospike.Info4RollBack),
		"roll as a read":         get("s", 1).flags(0, 0, 0, aerospike.Info4RollForward).in(x),
		"verify without version": get("s", 1).flags(0, 0, 0, aerospike.Info4Verify),
		"monitor of id 0":        openMonitor(0, 1),
		"monitor of another id":  monitor(2).op(bins.OpWrite, bins.ParticleInteger, "id", u64(1)),
		"other bin in a monitor": openMonitor(1, 1).adding(1),
		"commit with more":       commit(1).adding(1),
		"short digest":           openMonitor(1, 1).op(bins.OpCDTModify, bins.ParticleBytes, "keyds", "\x92\x01\xa2\x04x"),
	} {
		c.expect(aerospike.Parameter, m, name)
	}
}

func TestResolverAsksTheMonitor(t *testing.T) {
	s, c := alone(t)
	c.fill(5)
	o := inventory.Overdue{TableID: gatetest.Table}
	o.Locks = map[uint64][][]byte{}
	for id := 1; id <= 3; id++ {
		c.lock(id)
		o.Locks[uint64(id)] = [][]byte{[]byte(digestOf("s", id))}
	}
	c.lock(4) // not overdue
	c.expect(aerospike.OK, commit(1))
	c.expect(aerospike.OK, remove(aerospike.MonitorSet, 3))
	s.Set(setting.DenyClients, "timeout*write") // which must leave no commit half done
	s.resolver.resolveLocks(o)
	s.Set(setting.DenyClients, "")
	require.ElementsMatch(t, []int{0, 11, 2, 3, 4}, c.numbers(scan("s")))
	require.Equal(t, []uint8{0, 0, 0, txn.Blocked, 0}, results(c.stream(batch(add("s", 1, 1), add("s", 2, 1), add("s", 3, 1), add("s", 4, 1)))))
	c.expect(txn.Aborted, commit(2))
}

func TestResolverFinishesWhatMonitorsList(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	c.fill(3)
	o := inventory.Overdue{TableID: gatetest.Table}
	o.Monitors = map[[kv.DigestLen]byte]txn.Monitor{}
	for id, state := range map[int]txn.State{1: txn.StateCommitted, 2: txn.StateOpen} {
		x := c.lock(id)
		c.expect(aerospike.OK, commit(id)) // the second one after the search has seen it open
		o.Monitors[[kv.DigestLen]byte(aerospike.MonitorDigest(x.ID))] = txn.Monitor{State: state, ID: x.ID, Digests: []byte(digestOf("s", id))}
	}
	follower.resolver.resolveMonitors(o)
	require.Equal(t, 11, number(c.call(get("s", 1))))
	o.Locks = map[uint64][][]byte{2: {[]byte(digestOf("s", 2))}}
	follower.resolver.resolveLocks(o)
	require.Equal(t, 12, number(c.call(get("s", 2))), "a fence does not undo a commit")
}

func TestRequestsBecomeSteps(t *testing.T) {
	x := aerospike.Txn{ID: 7, Version: 9, Deadline: 189_302_400 + 50} // the epochs are that far apart
	digest := []byte(digestOf("s", 1))
	for name, tc := range map[string]struct {
		request
		want kv.TxnStep
	}{
		"open":             {openMonitor(7, 1).living(30), kv.TxnStep{Do: kv.TxnOpen, ID: 7, Seconds: 30, Digests: digest}},
		"extend":           {monitor(7).op(bins.OpCDTModify, bins.ParticleBytes, "keyds", "\x94\x02\x91\xb5\x04"+string(digest)+"\x01\x0d"), kv.TxnStep{Do: kv.TxnExtend, Digests: digest}},
		"write":            {add("s", 1, 1).in(x), kv.TxnStep{Do: kv.TxnWrite, ID: 7, Seen: 9, Seconds: 50}},
		"only if it locks": {add("s", 1, 1).flags(0, 0, 0, 0x10).in(x), kv.TxnStep{Do: kv.TxnFirstWrite, ID: 7, Seen: 9, Seconds: 50}},
		"commit":           {commit(7), kv.TxnStep{Do: kv.TxnCommit}},
		"roll forward":     {rolling(1, 0x02).in(x), kv.TxnStep{Do: kv.TxnRollForward, ID: 7, Seen: 9}},
		"roll back":        {rolling(1, 0x04).in(x), kv.TxnStep{Do: kv.TxnRollBack, ID: 7, Seen: 9}},
		"close":            {remove("<ERO~MRT", 7), kv.TxnStep{Do: kv.TxnClose}},
	} {
		c := offline().parsed(tc.request)[0]
		tc.want.Key = c.stored
		assert.Empty(t, c.answer, name)
		assert.Equal(t, tc.want, c.txn.step, name)
	}
}

// Absence, and a filter that does not pass, are things that the transaction has read.
func TestEveryReadOfATransactionCanBeVerified(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(4)
	x := c.lock(9)
	for i, m := range []request{get("s", 0), get("s", 1).below(0), about("s", 2).calling("peek"), about("s", 3).calling("regret"), get("s", 4)} {
		seen, _ := c.call(m.in(aerospike.Txn{ID: 9, Deadline: x.Deadline})).Fields.Txn()
		verify := about("s", i).flags(aerospike.Info1Read|aerospike.Info1NoBins, 0, 0, aerospike.Info4Verify).in(seen)
		c.expect(aerospike.OK, verify, i)
		c.expect(aerospike.OK, add("s", i, 1))
		c.expect(txn.VersionMismatch, verify, i)
		c.expect(txn.VersionMismatch, m.in(aerospike.Txn{ID: 9, Deadline: x.Deadline, Version: seen.Version}), i)
	}
}
