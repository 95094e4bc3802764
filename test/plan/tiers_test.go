package main

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// selects returns whether go test runs a test, given a tier's packages and its pattern for -skip.
func selects(dirs []string, skip string) func(dir, test string) bool {
	skipped := regexp.MustCompile(skip)
	return func(dir, test string) bool { return slices.Contains(dirs, dir) && !skipped.MatchString(test) }
}

func TestEveryTestRunsInItsTier(t *testing.T) {
	all, err := readTree("../..")
	require.NoError(t, err)
	inFirst := selects(all.firstTier())
	inRace := selects(all.raceTier())
	inDrivers := selects(all.driverTier())
	concurrent := all.withDetector()
	const sameName = "%s of %s has the name of a test that %s leaves out in another package"
	for dir, p := range all {
		for _, test := range p.testNames {
			deep := deepTests[dir].has(test)
			watched := slices.Contains(concurrent, dir) && !isSpared(dir, test)
			assert.Equal(t, !deep, inFirst(dir, test), sameName, test, dir, "make test")
			assert.Equal(t, watched, inRace(dir, test), sameName, test, dir, "make test-race")
			assert.Equal(t, deep && !watched, inDrivers(dir, test), "%s of %s in make test-drivers", test, dir)
			if deep {
				assert.NotContains(t, p.raceTaggedTests, test, "the build of its tier may lack it")
			}
		}
	}
}

func TestListsNameWhatExists(t *testing.T) {
	all, err := readTree("../..")
	require.NoError(t, err)
	for _, dir := range slices.Concat(drivers, sequential) {
		assert.DirExists(t, "../../"+dir)
	}
	for _, list := range []map[string]selection{deepTests, spared} {
		for dir, listed := range list {
			require.Contains(t, all, dir)
			assert.Subset(t, all[dir].testNames, listed.names, "a list names a test that %s lacks", dir)
		}
	}
}
