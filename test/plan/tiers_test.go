package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var checkout = sync.OnceValues(func() (tree, error) { return readTree("../..") })

// selects returns whether go test runs a test, given a tier's packages and its filter.
func selects(t tier) func(dir, test string) bool {
	flag, pattern, _ := strings.Cut(t.filter(), "=")
	named := regexp.MustCompile(pattern)
	return func(dir, test string) bool {
		return slices.Contains(t.dirs, dir) && named.MatchString(test) == (flag == "-run")
	}
}

func TestEveryTestRunsInItsTier(t *testing.T) {
	all, err := checkout()
	require.NoError(t, err)
	inFirst := selects(all.firstTier())
	inRace := selects(all.raceTier())
	inDrivers := selects(all.driverTier())
	inSpared := selects(all.sparedTier())
	concurrent := all.withDetector()
	const sameName = "%s of %s has the name of a test that %s treats differently in another package"
	for dir, p := range all {
		for _, test := range p.testNames {
			deep := isDeep(dir, test)
			watched := slices.Contains(concurrent, dir) && !isSpared(dir, test)
			watchedRarely := spared[dir].has(test) && !alwaysSpared[dir].has(test)
			assert.Equal(t, !deep, inFirst(dir, test), sameName, test, dir, "make test")
			assert.Equal(t, watched, inRace(dir, test), sameName, test, dir, "make test-race")
			if deep && (!watched || p.raceTagged) { // other tests of the same name may run there once more
				assert.True(t, inDrivers(dir, test), sameName, test, dir, "make test-drivers")
			}
			assert.Equal(t, watchedRarely, inSpared(dir, test), sameName, test, dir, "make test-spared")
			if !watched {
				assert.NotContains(t, p.raceTaggedTests, test, "the build of its tier may lack it")
			}
		}
	}
}

func TestFirstTierHasEveryPackageOfTheProduct(t *testing.T) {
	all, err := checkout()
	require.NoError(t, err)
	first := all.firstTier().dirs
	for dir, p := range all {
		if p.hasTests && !strings.HasPrefix(dir, "test/") {
			assert.Contains(t, first, dir)
		}
	}
}

func TestFirstTierHasTheEssentials(t *testing.T) {
	all, err := checkout()
	require.NoError(t, err)
	essentials := map[string]struct{ dir, test string }{
		"a cluster of processes":        {"test/chaos", "TestLinearizableUnderKills"},
		"a failover":                    {"test/oxia", "TestLeaderDies"},
		"the oldest and newest formats": {"test/released", "TestStoredDataOpens"},
		"the choice of those formats":   {"test/released", "TestOldestAndNewestFixturesAreNamed"},
		"the last release's results":    {"test/released", "TestGeneratedSampleEndsAsInTheLastRelease"},
		"the package for users' tests":  {"test/onebox", "TestConformance"},

		"front/aerospike": {"test/wire", "TestRecordedAerospike"},
		"front/arion":     {"test/wire", "TestNativeProtocol"},
		"front/httpapi":   {"test/docs", "TestCurlPrintsWhatIsShown"},
		"front/oxia":      {"test/oxia", "TestRecordedExchanges"},
		"front/pegasus":   {"test/wire", "TestRecordedExchanges"},
		"front/redis":     {"front/redis", "TestRepliesAreThoseOfRedis"},
		"front/thrift":    {"test/thrifttest", "TestGeneratedClients"},
	}
	inFirst := selects(all.firstTier())
	for subject, e := range essentials {
		require.Contains(t, all[e.dir].testNames, e.test)
		assert.True(t, inFirst(e.dir, e.test), "make test must test %s", subject)
	}
	for dir := range all {
		if path.Dir(dir) == "front" {
			assert.Contains(t, essentials, dir, "each protocol needs a test in this list")
		}
	}
}

func TestListsNameWhatExists(t *testing.T) {
	all, err := checkout()
	require.NoError(t, err)
	for _, dir := range slices.Concat(deepPackages, drivers, sequential) {
		assert.DirExists(t, "../../"+dir)
	}
	for dir := range alwaysSpared {
		assert.Contains(t, spared, dir)
	}
	for _, list := range []map[string]selection{deepTests, spared, alwaysSpared} {
		for dir, listed := range list {
			require.Contains(t, all, dir)
			assert.Subset(t, all[dir].testNames, listed.names, "a list names a test that %s lacks", dir)
		}
	}
}
