//go:build !linux

package storage

// rejectsNoWait always returns false on systems without RWF_NOWAIT, because the operator could not choose a
// better file system.
func rejectsNoWait(string) bool { return false }
