package txn

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

func TestMonitorStates(t *testing.T) {
	const inTime, late = 10, 11
	for _, c := range []struct {
		from State
		do   kv.TxnAction
		now  uint32
		to   State
		code uint8
	}{
		{StateNone, kv.TxnOpen, inTime, StateOpen, bins.OK},
		{StateNone, kv.TxnExtend, inTime, StateNone, Expired},
		{StateNone, kv.TxnCommit, inTime, StateNone, Expired},
		{StateNone, kv.TxnFence, late, StateNone, Expired},
		{StateOpen, kv.TxnOpen, inTime, StateOpen, MonitorExists},
		{StateOpen, kv.TxnExtend, late, StateOpen, Expired},
		{StateOpen, kv.TxnCommit, inTime, StateCommitted, bins.OK},
		{StateOpen, kv.TxnCommit, late, StateAborted, Aborted},
		{StateOpen, kv.TxnFence, inTime, StateAborted, Aborted},
		{StateOpen, kv.TxnRetire, late, StateOpen, bins.Parameter},
		{StateCommitted, kv.TxnExtend, inTime, StateCommitted, Committed},
		{StateCommitted, kv.TxnCommit, late, StateCommitted, Committed},
		{StateCommitted, kv.TxnFence, late, StateCommitted, Committed},
		{StateCommitted, kv.TxnRetire, late, StateRetired, bins.OK},
		{StateCommitted, kv.TxnClose, inTime, StateNone, bins.OK},
		{StateRetired, kv.TxnCommit, late, StateRetired, Committed},
		{StateAborted, kv.TxnCommit, inTime, StateAborted, Aborted},
		{StateAborted, kv.TxnRetire, late, StateAborted, Aborted},
	} {
		m, code := Monitor{State: c.from, Deadline: inTime}.After(&kv.TxnStep{Do: c.do}, c.now)
		require.Equal(t, []any{c.to, c.code}, []any{m.State, code}, "%+v", c)
	}
}

func digests(from, to int) (out []byte) {
	for i := from; i < to; i++ {
		out = fmt.Appendf(out, "%020d", i)
	}
	return out
}

func TestMonitorLimits(t *testing.T) {
	m, _ := Monitor{}.After(&kv.TxnStep{Do: kv.TxnOpen, ID: 7, Seconds: 9999, Digests: digests(5, MaxWrites)}, 100)
	m, _ = m.After(&kv.TxnStep{Do: kv.TxnExtend, Digests: digests(0, 10)}, 101)
	require.Equal(t, Monitor{State: StateOpen, ID: 7, Deadline: 100 + MaxTimeoutSec, Digests: digests(0, MaxWrites)}, m)
	same, code := m.After(&kv.TxnStep{Do: kv.TxnExtend, Digests: digests(MaxWrites, MaxWrites+1)}, 101)
	require.Equal(t, TooManyWrites, code)
	require.Equal(t, m, same)
}

func TestOverdue(t *testing.T) {
	require.False(t, Overdue(1000, 1000))
	require.False(t, Overdue(1000, 1000-MaxTimeoutSec))
	require.True(t, Overdue(1000, 1001))
	require.True(t, Overdue(1000, 1), "the clock was set back")
}

func FuzzDecode(f *testing.F) {
	f.Add((&Lock{Deadline: 1, ID: 2, Expire: 3, Row: []byte("row")}).AppendTo(nil))
	f.Add(Monitor{Deadline: 1, State: StateOpen, ID: 2, Digests: digests(0, 2)}.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if l, err := DecodeLock(b); err == nil {
			require.Equal(t, b, l.AppendTo(nil))
		}
		if m, err := DecodeMonitor(b); err == nil {
			require.Equal(t, b, m.AppendTo(nil))
		}
	})
}

// Clients and servers send their steps in any order, late and twice. Until the monitor is closed, all
// who learn a decision learn the same, and a committed one keeps the records that are to be rolled.
func TestDecisionNeverChanges(t *testing.T) {
	opened, _ := Monitor{}.After(&kv.TxnStep{Do: kv.TxnOpen, ID: 7, Digests: digests(0, 1)}, 0)
	var explore func(m Monitor, told uint8, depth int)
	explore = func(m Monitor, told uint8, depth int) {
		for do := kv.TxnOpen; do < kv.TxnClose && depth > 0; do++ {
			for _, now := range []uint32{DefaultTimeoutSec, DefaultTimeoutSec + 1} {
				next, code := m.After(&kv.TxnStep{Do: do, Digests: digests(depth, depth+1)}, now)
				if do == kv.TxnCommit && code == bins.OK {
					code = Committed
				} else if code != Committed && code != Aborted {
					code = told
				}
				require.Equal(t, cmp.Or(told, code), code)
				require.True(t, next.State != StateCommitted || next.ID == 7 && bytes.Equal(next.Digests, m.Digests))
				explore(next, code, depth-1)
			}
		}
	}
	explore(opened, 0, 4)
}

func TestWhichReadsAllowALock(t *testing.T) {
	for _, c := range []struct {
		seen, current uint64
		may           bool
	}{
		{0, Present(5), true}, {Present(5), Present(5), true}, {Absent(0), Absent(9), true},
		{Present(5), Present(6), false}, {Present(5), Absent(5), false}, {Absent(5), Present(5), false},
		{Unverifiable, Present(1), false}, {Unverifiable, Absent(1), false},
		{Present(math.MaxUint64), Present(math.MaxUint64 - 1), false},
	} {
		require.Equal(t, c.may, MayLock(c.seen, c.current), "%x", []uint64{c.seen, c.current})
		require.Less(t, c.current, uint64(1<<56), "the protocol has seven bytes")
	}
}
