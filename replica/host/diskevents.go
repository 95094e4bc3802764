package host

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops"
)

// maxDiskEvents limits the number of events that are queued for the meta servers. The oldest events are
// dropped first.
const maxDiskEvents = 16

// diskEvents converts changes in the state of the node's disks to events for the cluster's timeline. It is
// accessed only by the sync loop.
type diskEvents struct {
	states  map[string]string // keyed by disk name; nil before the first check
	pending []*arion.NodeEvent
}

// watchDisks records events for the disks whose state has changed since the last round.
func (h *Host) watchDisks() {
	now := map[string]ops.Disk{}
	if log := h.o.Disk; log != nil { // overwritten below if the log disk also holds replicas
		now[log.Dir()] = ops.Disk{Tag: ops.LogDisk, State: log.State()}
	}
	for _, d := range h.DisksInUse() {
		disk := ops.Disk{Tag: d.Tag(), State: d.State()}
		if err := d.Failure(); err != nil {
			disk.Trouble = err.Error()
		}
		now[d.Dir()] = disk
	}
	h.diskEvents.compare(now, h.o.Clock.Now())
}

// compare records an event for each disk whose state has changed. disks is keyed by directory. The first call
// records events only for disks whose state is not OK.
func (e *diskEvents) compare(disks map[string]ops.Disk, at time.Time) {
	states := map[string]string{}
	for _, dir := range slices.Sorted(maps.Keys(disks)) {
		d := disks[dir]
		name := fmt.Sprintf("disk %s (%s)", d.Tag, dir)
		before, known := e.states[name]
		states[name] = d.State
		switch {
		case d.State == before || d.State == ops.DiskOK && e.states == nil:
		case d.State == ops.DiskFailed:
			e.note(at, true, d.Trouble)
		case d.State == ops.DiskFull:
			e.note(at, true, name+" is full")
		case d.State == ops.DiskRemoving:
			e.note(at, false, name+" is being removed")
		case !known:
			e.note(at, false, name+" was added")
		case before == ops.DiskFull:
			e.note(at, false, name+" has room again")
		default:
			e.note(at, false, name+" is in use again")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(e.states)) {
		if states[name] == "" {
			e.note(at, false, name+" was removed")
		}
	}
	e.states = states
}

func (e *diskEvents) note(at time.Time, warning bool, text string) {
	e.pending = append(e.pending, &arion.NodeEvent{UnixMs: at.UnixMilli(), Warning: warning, Text: text})
	e.pending = e.pending[max(0, len(e.pending)-maxDiskEvents):]
}
