package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// This file limits the bytes that one request to an ordered table may write. Each index entry of an ordered
// record repeats the record's key, so a delete request of a few bytes can change gigabytes. From
// release.Allowances on, a request stops before the record that would exceed the log entry's byte limit (its
// allowance), and the sender continues with another update. These calculations determine what is stored, and
// must never change.

// sharedAllowance limits how many requests share a log entry. Once the requests in an entry have used
// 1/sharedAllowance of the byte allowance, apply starts no more requests in that entry. Each request that does
// start gets a full allowance of its own, so its atomicity does not depend on the other requests in the entry.
const sharedAllowance = 8

// rowBytes returns the cost, in bytes, of writing or deleting all rows that belong to one record of an ordered
// table. The k argument is the record's key.
func rowBytes(st *kv.Stamps, k []byte) int {
	rows := 1 + len(st.Indexes)
	if st.Session != kv.NoSession {
		rows += 2 // the session's ownership row, and the event written when the session ends
	}
	total := rows * (overhead + len(k))
	for _, x := range st.Indexes {
		total += len(x.Index) + len(x.Key)
	}
	return total
}

// hasEnoughRequests reports whether the current log entry has used so much of its byte allowance that further
// requests to an ordered table must go into a later log entry; see sharedAllowance.
func (o *op) hasEnoughRequests() bool {
	return o.has(release.Allowances) && o.spent > o.allowance/sharedAllowance
}

// reserve charges the cost of one record, as computed by rowBytes, to the request's byte allowance. It returns
// false if the cost would exceed the allowance. The first record of a request is always accepted.
func (u *update) reserve(bytes int) bool {
	bytes *= u.copies()
	if u.spent == u.spentByOthers {
		u.meter.exempt(bytes)
	} else if u.has(release.Allowances) && u.spent-u.spentByOthers+bytes > u.allowance {
		return false
	}
	u.spent += bytes
	if u.spent > largeRunBytes {
		u.growRun(u.spent)
	}
	if u.spent > command.MinAllowance && u.onHugeRun != nil {
		u.onHugeRun()
	}
	return true
}

// OnHugeRun sets a callback that Apply calls when the bytes charged to a large run of log entries exceed
// command.MinAllowance. The callback may be called repeatedly, and may block.
func (a *Applier) OnHugeRun(wait func()) { a.onHugeRun = wait }
