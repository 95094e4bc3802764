package memdisk

// An Injector is called before each change and each sync. It returns the operation's fault, or nil. The operations
// are open (with creation or truncation), write, truncate, sync, mkdir, symlink, rename and remove.
type Injector func(op, path string) *Fault

// A Fault fails one operation. A write stores the first half of its data. A sync of a file abandons the changed
// pages, as on Linux: they can still be read, but are lost in a power failure unless they are written again.
type Fault struct {
	Err error
	// Then, if not nil, is called before the operation returns. It may call Crash or PowerOff.
	Then func()
}

// Inject installs an injector, or removes it if f is nil.
func (d *Disk) Inject(f Injector) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inject = f
}

// strike runs the part of an operation that takes effect in spite of a fault, and returns the fault's error.
func (d *Disk) strike(f *Fault, partial func()) error {
	if f == nil {
		return nil
	}
	d.mu.Lock()
	partial()
	d.mu.Unlock()
	if f.Then != nil {
		f.Then()
	}
	return f.Err
}
