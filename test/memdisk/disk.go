// Package memdisk is a file system in memory that can fill up, fail and lose power. Mount it with
// fsys.Mount.
//
// It promises no more than POSIX does. The content of a file is durable after Sync of the file, and
// a name after Sync of its directory. In a power failure each other change is kept or lost on its
// own: a sector, the length of a file, a creation, a removal or a rename. A rename is atomic.
package memdisk

import (
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"syscall"
)

// ample is the capacity of a disk that was given none.
const ample = 1 << 40

// Disk implements fsys.FS. It is safe for concurrent use.
type Disk struct {
	dir string // mount point

	mu       sync.Mutex
	tree     *tree
	survivor *tree // what a crash has left, until Resume
	random   *rand.Rand
	capacity int64
	failure  error
	watch    func(path string, failure error)
	delay    func(path string)
	inject   Injector
}

// New returns an empty disk that is to be mounted at dir. The seed decides what power failures lose.
func New(dir string, seed uint64) *Disk {
	return &Disk{dir: filepath.Clean(dir), tree: newTree(), random: rand.New(rand.NewPCG(seed, 0)), capacity: ample}
}

// SetCapacity sets the size of the disk in bytes; 0 is ample. It may be less than what is used.
func (d *Disk) SetCapacity(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.capacity = bytes; bytes == 0 {
		d.capacity = ample
	}
}

// Used is the space, in bytes, that files and directories take.
func (d *Disk) Used() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tree.used
}

// Space implements fsys.FS.
func (d *Disk) Space() (capacity, available int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.capacity, max(0, d.capacity-d.tree.used)
}

// Fail makes all changes and syncs fail with err, as on a file system that has turned read-only.
// nil ends that.
func (d *Disk) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = err
}

// Watch has f called before each change and each sync, with the error that Fail is about to cause,
// if any. f may call Crash or PowerOff.
func (d *Disk) Watch(f func(path string, failure error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watch = f
}

// DelaySyncs has f called before each sync of a file or directory. The sync takes as long as f sleeps.
// nil ends that.
func (d *Disk) DelaySyncs(f func(path string)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = f
}

// awaitSync spends the time that a sync takes.
func (d *Disk) awaitSync(path string) {
	d.mu.Lock()
	delay := d.delay
	d.mu.Unlock()
	if delay != nil {
		delay(path)
	}
}

// Crash sets the present state aside, as the end of a process would leave it. Goroutines cannot be
// killed, so those of the process may go on using the disk, free of faults, until Resume.
func (d *Disk) Crash() { Crash(d) }

// Crash is Disk.Crash for all the disks of a machine at one instant.
func Crash(disks ...*Disk) {
	for _, d := range disks {
		d.mu.Lock()
	}
	for _, d := range disks {
		if d.survivor == nil {
			d.survivor = d.tree.clone()
		}
		d.mu.Unlock()
	}
}

// PowerOff is Crash, and loses none, some or all of what has not been synced.
func (d *Disk) PowerOff() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.survivor == nil {
		d.survivor = d.tree.clone()
	}
	kept := [...]float64{0, 0, 0.5, 0.9, 1}[d.random.IntN(5)]
	d.survivor.losePower(func() bool { return d.random.Float64() < kept })
}

// Resume returns to the state that Crash or PowerOff has set aside, if any. Files that are open
// belong to the state that is discarded.
func (d *Disk) Resume() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.survivor != nil {
		d.tree, d.survivor = d.survivor, nil
	}
}

// Wipe empties the disk.
func (d *Disk) Wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tree, d.survivor = newTree(), nil
}

// look runs an operation that changes nothing.
func (d *Disk) look(op, path string, f func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := f(); err != nil {
		return &fs.PathError{Op: op, Path: path, Err: err}
	}
	return nil
}

// change runs an operation that changes or syncs something, unless the disk has failed.
func (d *Disk) change(op, path string, f func() error) error {
	return d.changeOr(op, path, f, func() {})
}

// changeOr is like change, but runs partial instead of f if an injected fault strikes the operation.
func (d *Disk) changeOr(op, path string, f func() error, partial func()) error {
	d.mu.Lock()
	watch, failure := d.watch, d.failure
	inject := d.inject
	if d.survivor != nil {
		watch, inject = nil, nil
	}
	d.mu.Unlock()
	if watch != nil {
		watch(path, failure)
	}
	if inject != nil && failure == nil {
		failure = d.strike(inject(op, path), partial)
	}
	return d.look(op, path, func() error {
		if failure != nil && d.survivor == nil {
			return failure
		}
		return f()
	})
}

// room returns ENOSPC unless so many more bytes fit. d.mu must be held.
func (d *Disk) room(bytes int64) error {
	if bytes > 0 && d.survivor == nil && d.tree.used+bytes > d.capacity {
		return syscall.ENOSPC
	}
	return nil
}
