//go:build !linux

package storage

// rejectsNoWait is false where no file system has RWF_NOWAIT, since the operator could choose no better one.
func rejectsNoWait(string) bool { return false }
