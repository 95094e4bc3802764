package main

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryTestRunsInItsTier(t *testing.T) {
	all, err := readTree("../..")
	require.NoError(t, err)
	first, pattern := all.firstTier()
	skip := regexp.MustCompile(pattern)
	race := all.withDetector()
	driving, driversSkip := all.driverTier()
	for dir, p := range all {
		for _, test := range p.testNames {
			runsFirst := slices.Contains(first, dir) && !skip.MatchString(test)
			if !deepTests[dir].has(test) {
				require.True(t, runsFirst, "%s of %s has the name of a deep test, so make test skips it", test, dir)
				continue
			}
			require.False(t, runsFirst, test)
			if isDriver(dir) {
				require.Contains(t, driving, dir)
				require.NotRegexp(t, driversSkip, test, "both targets would skip it")
				continue
			}
			require.NotContains(t, notRepeated, test, "both targets would skip it")
			require.Contains(t, race, dir, "make test-deep would not run %s", test)
			require.NotContains(t, p.raceTaggedTests, test, "the detector's build may lack it")
		}
	}
	for dir, deep := range deepTests {
		require.Contains(t, all, dir)
		require.Subset(t, all[dir].testNames, deep.names, "deepTests names a test that %s lacks", dir)
	}
}
