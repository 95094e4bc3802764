// Package invariant checks a server's invariants in test builds. Guard each check with `if invariant.On`, so
// that other builds skip it entirely.
package invariant

import "fmt"

// On is true if invariant checks are enabled. There are two ways to enable them: the build tag "invariants", or
// a linker flag that sets the variable named "linked". The Makefile uses the linker flag, because the tag forces
// Go to recompile most of the server.
var On = tagged || linked != ""

var linked string

// Check panics if the given condition is false. It must not be called from code whose panics are recovered.
func Check(holds bool, format string, args ...any) {
	if !holds {
		panic("invariant violated: " + fmt.Sprintf(format, args...))
	}
}
