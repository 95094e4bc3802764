package durable

import (
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/env/fsys"
)

// Glob returns the paths below dir that match pattern. Unlike filepath.Glob it does not read dir as a
// pattern too: a data directory named "disk[1]" would seem to be empty.
func Glob(dir, pattern string) []string {
	paths, _ := fs.Glob(fsys.DirFS(dir), pattern) // fails for a malformed pattern only
	for i, name := range paths {
		paths[i] = filepath.Join(dir, name)
	}
	return paths
}
