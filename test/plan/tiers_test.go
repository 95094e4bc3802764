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

	"github.com/arionkv/arion/test/tier"
)

var checkout = sync.OnceValues(func() (tree, error) { return readTree("../..") })

// selects returns whether a test runs to its end in a tier, given the tier's packages, its filter and the test's marks.
func selects(all tree, name string, r run) func(dir, test string) bool {
	named := regexp.MustCompile(strings.TrimPrefix(r.filter(), "-run="))
	return func(dir, test string) bool {
		return slices.Contains(r.dirs, dir) && named.MatchString(test) && all[dir].marks[test].RunsIn(name)
	}
}

func TestEveryTestRunsInItsTier(t *testing.T) {
	all, err := checkout()
	require.NoError(t, err)
	inFirst := selects(all, tier.First, all.firstTier())
	inRace := selects(all, tier.Race, all.raceTier())
	inDrivers := selects(all, "drivers", all.driverTier())
	inSpared := selects(all, tier.Spared, all.sparedTier())
	concurrent := all.withDetector()
	for dir, p := range all {
		for _, test := range p.testNames {
			name := dir + " " + test
			deep := all.isDeep(dir, test)
			watched := slices.Contains(concurrent, dir) && !all.isSpared(dir, test)
			assert.True(t, inFirst(dir, test) || inRace(dir, test) || inDrivers(dir, test), "%s never runs", name)
			assert.Equal(t, !deep, inFirst(dir, test), "%s in make test", name)
			assert.Equal(t, watched, inRace(dir, test), "%s in make test-race", name)
			if deep && (!watched || p.raceTagged) { // other tests of the same name may run there once more
				assert.True(t, inDrivers(dir, test), "%s in make test-drivers", name)
			}
			if p.marks[test].NoRace || p.marks[test].NeverRace {
				assert.Equal(t, !p.marks[test].NeverRace, inSpared(dir, test), "%s in make test-spared", name)
			}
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
		"the package for users' tests":  {"test/onebox", "TestConformance"},

		"front/aerospike": {"test/wire", "TestRecordedAerospike"},
		"front/arion":     {"test/wire", "TestNativeProtocol"},
		"front/httpapi":   {"test/docs", "TestCurlPrintsWhatIsShown"},
		"front/oxia":      {"test/oxia", "TestRecordedExchanges"},
		"front/pegasus":   {"test/wire", "TestRecordedExchanges"},
		"front/redis":     {"front/redis", "TestRepliesAreThoseOfRedis"},
		"front/thrift":    {"test/thrifttest", "TestGeneratedClients"},
	}
	inFirst := selects(all, tier.First, all.firstTier())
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
	for _, dir := range slices.Concat(deepPackages, drivers, sequential) {
		assert.DirExists(t, "../../"+dir)
	}
}
