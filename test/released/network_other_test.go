//go:build !linux

package released

import "testing"

// inOwnNetwork only runs the test, since this system has no network namespaces.
func inOwnNetwork(_ *testing.T, test func()) { test() }
