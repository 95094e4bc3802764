package main

import (
	"maps"
	"slices"
	"strings"
)

// selection is some of the tests of a package.
type selection struct {
	names    []string
	inverted bool
}

func only(names ...string) selection { return selection{names: names} }

func allBut(names ...string) selection { return selection{names: names, inverted: true} }

func (s selection) has(test string) bool { return slices.Contains(s.names, test) != s.inverted }

func isWithin(dir string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return strings.HasPrefix(dir+"/", root+"/") })
}

// tier is one call of go test.
type tier struct {
	dirs []string
	// runs and skips are the tests of those directories, by whether they belong to the tier.
	runs, skips []string
}

// filter returns the flag of go test that selects the tests. It takes the shorter list, since the length of an
// argument is limited. The flag holds for all packages, so it treats tests of one name alike.
func (t tier) filter() string {
	flag, tests := "-skip", t.skips
	if len(t.runs) < len(t.skips) {
		flag, tests = "-run", t.runs
	}
	return flag + "=^(" + strings.Join(tests, "|") + ")$"
}

// firstTier is what `make test` runs.
func (t tree) firstTier() tier {
	return t.tier(slices.Sorted(maps.Keys(t)), func(dir, test string) bool { return !isDeep(dir, test) })
}

// raceTier is what `make test-race` runs.
func (t tree) raceTier() tier {
	return t.tier(t.withDetector(), func(dir, test string) bool { return !isSpared(dir, test) })
}

// driverTier is what `make test-drivers` runs: the deep tests that do not run whole under the detector. In a package
// that has files with the tag race, any test may be smaller under the detector, or absent.
func (t tree) driverTier() tier {
	concurrent := t.withDetector()
	return t.tier(slices.Sorted(maps.Keys(t)), func(dir, test string) bool {
		watchedWhole := slices.Contains(concurrent, dir) && !isSpared(dir, test) && !t[dir].raceTagged
		return isDeep(dir, test) && !watchedWhole
	})
}

// sparedTier is what `make test-spared` runs.
func (t tree) sparedTier() tier {
	return t.tier(t.withDetector(), func(dir, test string) bool {
		return isSpared(dir, test) && !alwaysSpared[dir].has(test)
	})
}

// tier selects tests of the candidates, and leaves out the directories that have nothing to run.
func (t tree) tier(candidates []string, belongs func(dir, test string) bool) (selected tier) {
	for _, dir := range candidates {
		var runs, skips []string
		for _, test := range t[dir].testNames {
			if belongs(dir, test) {
				runs = append(runs, test)
			} else {
				skips = append(skips, test)
			}
		}
		// A package that has only benchmarks is compiled in the tier that an unlisted test would belong to.
		onlyCompiles := t[dir].hasTests && len(t[dir].testNames) == 0 && belongs(dir, "")
		if len(runs) > 0 || onlyCompiles {
			selected.dirs = append(selected.dirs, dir)
			selected.runs = append(selected.runs, runs...)
			selected.skips = append(selected.skips, skips...)
		}
	}
	return selected
}
