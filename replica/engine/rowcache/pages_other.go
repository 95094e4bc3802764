//go:build !linux

package rowcache

// preferLargePages does nothing: only Linux takes this advice.
func preferLargePages([]byte) {}
