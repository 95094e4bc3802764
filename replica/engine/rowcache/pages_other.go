//go:build !linux

package rowcache

// preferLargePages does nothing, because only Linux supports this hint.
func preferLargePages([]byte) {}
