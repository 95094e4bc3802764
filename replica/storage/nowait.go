package storage

import (
	"github.com/arionkv/arion/internal/durable"
)

// warnOfSlowReads logs a warning if gets cannot read the disk's page cache without a thread switch, as on
// overlayfs and tmpfs. It tests this on the file that identifies the node or the disk.
func (d *Disk) warnOfSlowReads() {
	if labels := durable.Glob(d.dir, "*.json"); len(labels) > 0 && rejectsNoWait(labels[0]) {
		d.log.WithField("dir", d.dir).Warn("the file system does not support RWF_NOWAIT, so reads that miss the block " +
			"cache are slower; put the directory on ext4 or XFS or, in a container, on a volume")
	}
}
