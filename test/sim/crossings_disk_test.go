package sim

// byFullDisk takes all disks below their low water, so that the replicas are compacted and most passes wait, and then
// gives them room again. Package test/system checks on real files that the space of each kind of state comes back.
func (x *crossing) byFullDisk() func() {
	s := x.from.records.site
	return func() {
		for _, name := range s.Replicas() {
			lowWater := int64(s.Config(name).Replica.DiskLowWater)
			s.Disk(name).SetCapacity(s.Disk(name).Used() + lowWater*3/4)
		}
		x.sleep(settleTime / 5)
		x.release()
		x.sleep(settleTime)
		for _, name := range s.Replicas() {
			lowWater := int64(s.Config(name).Replica.DiskLowWater)
			_, free := s.Disk(name).Space()
			x.equal("the disk is full, and has its reserve", true, lowWater/4 <= free && free < lowWater)
			s.Disk(name).SetCapacity(0)
		}
	}
}
