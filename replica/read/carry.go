package read

import "github.com/arionkv/arion/kv"

// The state of an open scan is just a key range, so any server can continue it. The methods in this file let
// a front move a scan to the leader of its keys, or import one from another server.

// Peek returns the remaining range of a table's open scan, without closing the scan. The result shares its
// byte slices with the scan; do not modify them.
func (t *ContextTable) Peek(tableID int32, id kv.Resume) (kv.Range, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireLocked()
	if x, ok := t.byID[id]; ok && x.owner.tableID == tableID {
		return x.scan.Range, true
	}
	return kv.Range{}, false
}

// Keep stores a copy of q as an open scan of a table, and returns its ID. If id is 0, a new ID is allocated.
// Any shard of the table that owns all of the scan's keys can resume it. Keep returns 0 if q is too large to
// store.
func (t *ContextTable) Keep(tableID int32, id kv.Resume, q *kv.Range) kv.Resume {
	if scanSize(q) > maxScanSize {
		return 0
	}
	return t.guestsOf(tableID).putAs(id, newScan(q))
}

// Forget closes an open scan of a table. An unknown ID is ignored.
func (t *ContextTable) Forget(tableID int32, id kv.Resume) { t.Shard(tableID).take(id) }

// An OpenScan is the remaining range of an unfinished scan; see Peek.
type OpenScan struct {
	TableID int32
	ID      kv.Resume
	Range   kv.Range
}

// All returns the open scans, most recently read first.
func (t *ContextTable) All() []OpenScan {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireLocked()
	all := make([]OpenScan, 0, t.idle.Len())
	for e := t.idle.Back(); e != nil; e = e.Prev() {
		x := e.Value.(*scanContext)
		all = append(all, OpenScan{x.owner.tableID, x.id, x.scan.Range})
	}
	return all
}

// guestsOf returns the container for those open scans of a table that were not opened by a shard on this server.
// The limits on open scans treat this container as one additional shard.
func (t *ContextTable) guestsOf(tableID int32) *Contexts {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.guests[tableID] == nil {
		t.guests[tableID] = t.Shard(tableID)
	}
	return t.guests[tableID]
}
