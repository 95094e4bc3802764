// Package tier assigns a test to the targets of the Makefile. A test without a mark runs in make test and, if its
// package is concurrent, again under the race detector. A mark is a call at the top level of the test function:
//
//	func TestManySeeds(t *testing.T) {
//		tier.Deep(t)
//		tier.NoRace(t, "repeats one scenario in many variants")
//
// A marked test skips itself in the tiers that it does not belong to. A plain go test runs every test. Command
// test/plan reads the same marks to select packages, and its tests prove that every test runs in some tier.
package tier

import (
	"os"
	"testing"
)

// Variable is the environment variable in which scripts/test.sh names the current tier.
const Variable = "ARION_TIER"

// SkipReason begins the message of a test that belongs to another tier.
const SkipReason = "belongs to another tier:"

// The tiers that exclude marked tests.
const (
	First  = "first"  // make test
	Race   = "race"   // make test-race
	Spared = "spared" // make test-spared
)

// Marks is a set of marks on one test.
type Marks struct {
	Deep, NoRace, NeverRace bool
}

// RunsIn reports whether the marks allow a test to run in the named tier.
func (m Marks) RunsIn(tier string) bool {
	switch tier {
	case First:
		return !m.Deep
	case Race:
		return !m.NoRace && !m.NeverRace
	case Spared:
		return !m.NeverRace
	}
	return true
}

// Deep moves a test from make test to make test-deep. Use it for a test that takes several seconds, or that needs a
// large installation.
func Deep(t testing.TB) {
	t.Helper()
	skipUnless(t, Marks{Deep: true}, "make test-deep runs it")
}

// NoRace excludes a test from make test-race, which would make it several times slower. make test-spared still runs
// it under the race detector.
func NoRace(t testing.TB, reason string) {
	t.Helper()
	skipUnless(t, Marks{NoRace: true}, reason)
}

// NeverRace excludes a test from make test-race and make test-spared, because the race detector can find nothing in
// it or would spoil its measurement.
func NeverRace(t testing.TB, reason string) {
	t.Helper()
	skipUnless(t, Marks{NeverRace: true}, reason)
}

func skipUnless(t testing.TB, m Marks, reason string) {
	t.Helper()
	if !m.RunsIn(os.Getenv(Variable)) {
		t.Skip(SkipReason, reason)
	}
}
