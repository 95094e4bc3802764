// Package invariant checks what must hold in a correct server, in builds for tests.
// Guard each check with `if invariant.On`, so that other builds run none of it.
package invariant

import "fmt"

// On is true in builds with the tag "invariants", and where the linker has set linked. The Makefile uses the linker,
// because the tag makes Go compile most of the server again.
var On = tagged || linked != ""

var linked string

// Check panics unless holds is true. It must not be called where panics are recovered.
func Check(holds bool, format string, args ...any) {
	if !holds {
		panic("invariant violated: " + fmt.Sprintf(format, args...))
	}
}
