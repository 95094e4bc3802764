package read

import "github.com/arionkv/arion/kv"

// An open scan is only a range of keys, so any server can continue it. The methods of this file let
// a front take one to the leader of its keys, or bring one here from another server.

// Peek returns what is left of an open scan of a table, and keeps the scan. The result shares its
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

// Keep parks a copy of q as an open scan of a table and returns its id, a new one if id is 0. Any
// shard of the table that has all its keys can resume it. It returns 0 if q is too large to keep.
func (t *ContextTable) Keep(tableID int32, id kv.Resume, q *kv.Range) kv.Resume {
	if scanSize(q) > maxScanSize {
		return 0
	}
	return t.guestsOf(tableID).putAs(id, newScan(q))
}

// Forget ends an open scan of a table. An unknown id is ignored.
func (t *ContextTable) Forget(tableID int32, id kv.Resume) { t.Shard(tableID).take(id) }

// OpenScan is what is left of a scan; see Peek.
type OpenScan struct {
	TableID int32
	ID      kv.Resume
	Range   kv.Range
}

// All returns the open scans, those first that were read most recently.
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

// guestsOf returns the owner of a table's scans that no shard here has parked. They count towards
// the limits as one more shard.
func (t *ContextTable) guestsOf(tableID int32) *Contexts {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.guests[tableID] == nil {
		t.guests[tableID] = t.Shard(tableID)
	}
	return t.guests[tableID]
}
