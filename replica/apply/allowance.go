package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// Each index entry of an ordered record repeats the record's key, so a delete of a few bytes can change gigabytes. From
// release.Allowances on, a request ends in front of the record that would exceed the entry's allowance, and its sender
// continues with another update. The arithmetic here decides what is stored, and must never change.

// sharedAllowance divides the allowance. Once an entry has spent that part of it, no further request begins there.
// Those that do begin get a whole allowance, so that their neighbours cannot make them non-atomic.
const sharedAllowance = 8

// rowBytes is the cost of writing or deleting the rows of the ordered record k.
func rowBytes(st *kv.Stamps, k []byte) int {
	rows := 1 + len(st.Indexes)
	if st.Session != kv.NoSession {
		rows += 2 // the row of its owner, and the event at the end of the session
	}
	total := rows * (overhead + len(k))
	for _, x := range st.Indexes {
		total += len(x.Index) + len(x.Key)
	}
	return total
}

// hasEnoughRequests reports whether further requests to an ordered table must go into a later log entry.
func (o *op) hasEnoughRequests() bool {
	return o.has(release.Allowances) && o.spent > o.allowance/sharedAllowance
}

// reserve counts the rowBytes of one record, or returns false if they do not fit. A request's first record always fits.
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

// OnHugeRun sets a function that Apply calls, perhaps repeatedly, when a large run exceeds command.MinAllowance. It may
// block.
func (a *Applier) OnHugeRun(wait func()) { a.onHugeRun = wait }
