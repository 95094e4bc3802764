package fsys

import (
	"os"
	"path/filepath"
)

// SameFile reports whether two paths lead to the same file or directory. One that does not exist
// is compared by its name.
func SameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	if errFirst == nil && errSecond == nil {
		return os.SameFile(first, second)
	}
	return filepath.Clean(a) == filepath.Clean(b)
}

// Device identifies the file system that holds path, for comparison with ==. It is nil if that
// cannot be told.
func Device(path string) any {
	if m := at(path); m != nil {
		return m
	}
	return realDevice(path)
}
