package diskread

import (
	"runtime"

	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/internal/overload"
)

const (
	// workersPerProc is the number of workers per GOMAXPROCS for reads from memory. Having more than one keeps
	// the CPUs busy while a long scan waits for the disk, but each worker occupies an OS thread while it is in
	// cgo.
	workersPerProc = 2

	// diskLookups and diskScans are the maximum numbers of lookups and scans that may block on the disk at one
	// time, each in its own thread. diskLookups is enough to fill an SSD's queue. diskScans is lower because
	// scans also need CPU, and the operating system reads ahead for them.
	diskLookups, diskScans = 128, 16
	// maxQueuedForDisk is the capacity of a getQueue. The tables with the most queued gets are turned away once
	// the queue is half full. Gets that do not fit go to the blocking workers.
	maxQueuedForDisk = 32 << 10
)

// sharedWidth returns the number of workers that a backlog of long reads from memory gets while another table is
// active. Such reads never wait. If they occupied all of Go's processors, Go would poll the sockets only every 10 ms,
// and if they occupied all CPUs, the other table's requests would wait for the kernel's scheduler.
func sharedWidth() int { return max(machine.Processors()-1, 1) }

// A lane holds the two worker pools for one class of reads: one restricted to memory, and one that may block
// on the disk. See the package comment.
type lane struct{ memory, disk *overload.Workers[*Read] }

func newLane(onDisk int) lane {
	memory := workersPerProc * runtime.GOMAXPROCS(0)
	return lane{overload.NewWorkers(memory, (*Read).runAt), overload.NewWorkers(onDisk, (*Read).runAt)}
}

// close waits for all queued reads, including those that turn out to need the disk.
func (l lane) close() {
	l.memory.Close()
	l.disk.Close()
}
