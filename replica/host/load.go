package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// reportLoad adds the work of a replica to its report. Whole milliseconds keep the report of a shard with
// few requests from changing every second. A throttled shard names no slot, so its load does not split it.
// Neither does a shard whose queries would ask both halves.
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

// usage describes the node's processors, and whether it hands its leaders over. Only the sync loop calls it.
func (h *Host) usage() *arion.NodeUsage {
	var usage arion.NodeUsage
	if h.o.Usage != nil {
		usage = h.o.Usage()
	}
	usage.Unfit = h.unfit
	return &usage
}
