//go:build !linux

package rocks

import "testing"

func smallDisk(t *testing.T, _ string) string {
	t.Skip("a small file system needs Linux")
	return ""
}

func resizeDisk(*testing.T, string, string) {}
