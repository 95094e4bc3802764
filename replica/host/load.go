package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// reportLoad adds a replica's load to its report. Times are rounded to milliseconds, so that the report of a
// lightly loaded shard does not change every second. BusySlot is left unset, which prevents a load-based
// split, if the shard is throttled or if its queries would go to both halves.
func reportLoad(report *arion.ReplicaReport, r *Replica) {
	rates := r.Load.Rates(time.Now())
	reads, writes := rates.Work()
	report.ReadMs = int32(reads.Milliseconds())
	if !r.Leading() {
		return
	}
	report.WritesPerSec, report.WriteMs = int32(rates.Writes()), int32(writes.Milliseconds())
	if t := r.Table(); t != nil && report.ReadMs+report.WritesPerSec > 0 && !rates.Throttled() && rates.Divisible() {
		report.BusySlot = int32(r.Load.Slots.Middle(r.Slots(), t.PartitionCount))
	}
}

// usage returns the node's CPU usage, and whether the node is unfit to lead. It is called only by the sync
// loop.
func (h *Host) usage() *arion.NodeUsage {
	var usage arion.NodeUsage
	if h.o.Usage != nil {
		usage = h.o.Usage()
	}
	usage.Unfit = h.unfit
	return &usage
}
