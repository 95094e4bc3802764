package inventory

// Space describes the disks of this node, which all its tables share.
type Space struct {
	// Bytes is the total size of the disks that store replicas.
	Bytes int64
	// Free is the free fraction, from 0 to 1, of the disk that is closest to rejecting writes. That disk
	// rejects writes when Free falls below LowWater.
	Free, LowWater float64
}

// Space returns the latest disk space measurement, or false if there is none. The raft log's disk is
// included, because all writes stop when it is full.
func (v *Inventory) Space() (s Space, known bool) {
	s.Bytes, _ = v.host.Space()
	for _, d := range append(v.host.WorkingDisks(), v.host.LogDisk) {
		capacity, available := d.Space()
		if capacity == 0 {
			continue
		}
		free, lowWater := float64(available)/float64(capacity), min(float64(d.LowWater())/float64(capacity), 1)
		if !known || free-lowWater < s.Free-s.LowWater {
			s.Free, s.LowWater, known = free, lowWater, true
		}
	}
	return s, known
}
