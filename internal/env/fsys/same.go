package fsys

import (
	"os"
	"path/filepath"
)

// SameFile reports whether two paths refer to the same file or directory. If either does not exist, it
// compares the cleaned paths.
func SameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	if errFirst == nil && errSecond == nil {
		return os.SameFile(first, second)
	}
	return filepath.Clean(a) == filepath.Clean(b)
}

// Device returns an identifier of the file system that contains path, for comparison with ==. It returns nil
// if the file system cannot be determined.
func Device(path string) any {
	if m := at(path); m != nil {
		return m
	}
	return realDevice(path)
}
