// Package invariant checks what must hold in a correct server, in builds with the tag "invariants".
// Guard each check with `if invariant.On`, so that other builds contain none of it.
package invariant

import "fmt"

// Check panics unless holds is true. It must not be called where panics are recovered.
func Check(holds bool, format string, args ...any) {
	if !holds {
		panic("invariant violated: " + fmt.Sprintf(format, args...))
	}
}
