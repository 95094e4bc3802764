package host

import (
	"fmt"

	"github.com/arionkv/arion/idl/arion"
)

// find makes a slot for every replica that lies on a disk, or is recorded to. They are reported to
// the metas, which say what becomes of them; until then they stay closed.
func (h *Host) find() error {
	if err := h.Scan(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, p := range h.Layout.Places() {
		a := &arion.ReplicaAssignment{TableNumber: p.TableNumber}
		if _, err := fmt.Sscanf(name, "%d.%d.%d-%x", &a.TableID, &a.Shard, &a.ReplicaID, &a.Group); err == nil && h.slots[refOf(a)] == nil {
			h.slots[refOf(a)] = newSlot(a)
		}
	}
	return nil
}
