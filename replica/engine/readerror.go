package engine

// ReadError says that the system has failed to read a file of the engine. Disks report a bad sector so, and btrfs and
// ZFS a wrong checksum. A volume that is away for a moment gives the same error, so only a later read can tell
// whether the data is lost.
type ReadError struct {
	Err error
	// Persists reads the file again, and reports whether that fails too. It is false once the engine has no more use
	// for the file. It may take long, and may be called after the engine is closed.
	Persists func() bool
}

func (e *ReadError) Error() string { return e.Err.Error() }

// Unwrap gives the cause.
func (e *ReadError) Unwrap() error { return e.Err }
