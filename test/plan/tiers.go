package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/test/tier"
)

func isWithin(dir string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return strings.HasPrefix(dir+"/", root+"/") })
}

// run is one call of go test.
type run struct {
	dirs []string
	// tests names the tests of those directories that belong to the tier.
	tests []string
	// byName is set if the tier excludes tests without a mark, which cannot skip themselves.
	byName bool
}

// filter returns the flag of go test that selects the tests.
func (r run) filter() string {
	if !r.byName {
		return "-run=."
	}
	return "-run=^(" + strings.Join(r.tests, "|") + ")$"
}

func (t tree) isDeep(dir, test string) bool {
	return isWithin(dir, deepPackages) || !t[dir].marks[test].RunsIn(tier.First)
}

// isSpared reports whether `make test-race` leaves out a test even if its package is concurrent.
func (t tree) isSpared(dir, test string) bool {
	return isDriver(dir) || !t[dir].marks[test].RunsIn(tier.Race)
}

// firstTier is what `make test` runs.
func (t tree) firstTier() run {
	return t.collect(slices.Sorted(maps.Keys(t)), func(dir, test string) bool { return !t.isDeep(dir, test) })
}

// raceTier is what `make test-race` runs.
func (t tree) raceTier() run {
	return t.collect(t.withDetector(), func(dir, test string) bool { return !t.isSpared(dir, test) })
}

// driverTier is what `make test-drivers` runs: the deep tests that do not run in full under the detector. In a package
// that has files with the tag race, any test may be smaller under the detector, or absent.
func (t tree) driverTier() run {
	concurrent := t.withDetector()
	r := t.collect(slices.Sorted(maps.Keys(t)), func(dir, test string) bool {
		inRaceTier := slices.Contains(concurrent, dir) && !t.isSpared(dir, test) && !t[dir].raceTagged
		return t.isDeep(dir, test) && !inRaceTier
	})
	r.byName = true
	return r
}

// sparedTier is what `make test-spared` runs.
func (t tree) sparedTier() run {
	r := t.collect(t.withDetector(), func(dir, test string) bool {
		return t.isSpared(dir, test) && t[dir].marks[test].RunsIn(tier.Spared)
	})
	r.byName = true
	return r
}

// collect selects tests from the candidate directories, and omits the directories that have nothing to run.
func (t tree) collect(candidates []string, belongs func(dir, test string) bool) (selected run) {
	for _, dir := range candidates {
		tests := slices.DeleteFunc(slices.Clone(t[dir].testNames), func(test string) bool { return !belongs(dir, test) })
		// A package that has only benchmarks is compiled in the tier of an unmarked test.
		onlyCompiles := t[dir].hasTests && len(t[dir].testNames) == 0 && belongs(dir, "")
		if len(tests) > 0 || onlyCompiles {
			selected.dirs = append(selected.dirs, dir)
			selected.tests = append(selected.tests, tests...)
		}
	}
	return selected
}
