//go:build !purego

package expr

import "golang.org/x/sys/cpu"

// AVX-512 is avoided, because some processors lower their clock for it.
var hasVectorScan = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// vectorScan resumes a paused scan, and pauses again when it finds the field until. With 0 it runs to the end.
// It declines a document that is malformed, is nested deeper than maxScanDepth, or has an escape in a member's name.
//
//go:noescape
func vectorScan(l *locator, until int)
