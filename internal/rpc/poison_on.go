//go:build invariants

package rpc

// poison overwrites a buffer that is being released, so that tests expose a use after release.
func poison(b []byte) {
	for i := range b {
		b[i] = 0xdb
	}
}
