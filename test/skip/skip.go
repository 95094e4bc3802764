// Package skip has the two usual reasons to skip a test.
package skip

import (
	"os"
	"testing"
)

// IfShort skips a test under -short, which moves it to make test-full. Use it for a test that takes more than about a
// second, needs a large installation, or cannot run under the race detector.
func IfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs only without -short")
	}
}

// Missing skips a test that lacks a prerequisite, such as a program. CI must provide all prerequisites, so the test
// fails instead if the environment variable CI is set.
func Missing(t testing.TB, prerequisite string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("this test needs %s, and CI must not skip it", prerequisite)
	}
	t.Skipf("this test needs %s", prerequisite)
}
