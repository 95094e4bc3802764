//go:build !purego

package expr

import "golang.org/x/sys/cpu"

// The scan does not use AVX-512, because it makes some CPUs reduce their clock speed.
var hasVectorScan = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// vectorScan resumes a paused scan, and pauses again when it finds the field with the given number. If that
// number is 0, it scans to the end. It sets the state to scanDeclined if the document is malformed, is nested
// deeper than maxScanDepth, or has an escape sequence in a member name.
//
//go:noescape
func vectorScan(l *locator, until int)
