package engine

// A ReadError reports that the operating system failed to read one of the engine's files. This is how disks
// report a bad sector, and how btrfs and ZFS report a checksum mismatch. A briefly unavailable volume causes
// the same error, so only a later read can show whether the data is lost.
type ReadError struct {
	Err error
	// Persists reads the file again, and reports whether that read also fails. It returns false if the engine
	// no longer uses the file. It may be slow, and may be called after the engine is closed.
	Persists func() bool
}

func (e *ReadError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *ReadError) Unwrap() error { return e.Err }
