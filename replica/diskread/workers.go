package diskread

import (
	"runtime"

	"github.com/arionkv/arion/internal/overload"
)

const (
	// workersPerProc is the number of workers per GOMAXPROCS for reads from memory. More than one keeps
	// the CPUs busy while a long scan waits for the disk, but each occupies an OS thread inside cgo.
	workersPerProc = 2

	// diskLookups and diskScans are how many reads may wait for the disk at once, each in a thread. The
	// first fills the queue of an SSD. Scans also need the CPU, and the system reads ahead for them.
	diskLookups, diskScans = 128, 16
	// maxQueuedForDisk bounds a getQueue, and half of it the heaviest tables there. Further gets go to the workers.
	maxQueuedForDisk = 32 << 10
)

// lane is the workers for one class of reads. See the package comment.
type lane struct{ memory, disk *overload.Workers[*Read] }

func newLane(onDisk int) lane {
	memory := workersPerProc * runtime.GOMAXPROCS(0)
	return lane{overload.NewWorkers(memory, (*Read).runAt), overload.NewWorkers(max(onDisk, memory), (*Read).runAt)}
}

// close lets queued reads finish, also those that turn out to need the disk.
func (l lane) close() {
	l.memory.Close()
	l.disk.Close()
}
