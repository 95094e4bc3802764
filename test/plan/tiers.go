package main

import (
	"maps"
	"slices"
	"strings"
)

// deepTests are left to `make test-deep`, by directory. `make test` runs all others.
var deepTests = map[string]selection{
	// These need a browser or another large installation.
	"auth/kerberos": only("TestTicketsOfARealKDC"),
	"internal/rpc":  only("TestKerberosPrincipalBecomesAUser"),
	"test/backup":   only("TestRealS3Server"),
	"test/console":  allBut(),
	"test/deploy":   only("TestAlertsAreValid", "TestDashboardAgainstPrometheus"),
	"test/docs":     only("TestTypeScriptExample", "TestPythonThroughKills"),
	"test/helm":     allBut(),

	"test/bench/records": only("TestQueriesAgreeWithPostgreSQL"),

	// These are long runs, most of them under faults.
	"test/chaos": allBut(
		"TestDamagedFiles", "TestLinearizableUnderKills", "TestMutantsFit", "TestOneboxKilled", "TestSumsInOrder",
	),
	"replica/engine/rocks": only("TestPinnedTablesSlowWritersUntilTheyAreReleased"),
	"test/duplicate":       only("TestTornBank"),
	"test/split":           only("TestGrowFromThreeNodesToFive", "TestLinearizableDuringSplit", "TestOldClients"),
	"test/released":        only("TestEveryFixtureRestores"),
	"test/system":          only("TestErrorsOfInterruptedWritesAreTrue"),
	"test/sim":             only("TestTwins", "TestRegressions"),
}

// patternOf returns a pattern for go test -skip.
func patternOf(tests []string) string { return "^(" + strings.Join(tests, "|") + ")$" }

// selection is some of the tests of a package.
type selection struct {
	names    []string
	inverted bool
}

func only(names ...string) selection { return selection{names: names} }

func allBut(names ...string) selection { return selection{names: names, inverted: true} }

func (s selection) has(test string) bool { return slices.Contains(s.names, test) != s.inverted }

// firstTier returns the directories that `make test` tests, and its pattern for go test -skip.
func (t tree) firstTier() (dirs []string, skip string) {
	return t.tier(slices.Sorted(maps.Keys(t)), func(dir, test string) bool { return !deepTests[dir].has(test) })
}

// raceTier returns the same for `make test-race`.
func (t tree) raceTier() (dirs []string, skip string) {
	return t.tier(t.withDetector(), func(dir, test string) bool { return !isSpared(dir, test) })
}

// driverTier returns the same for `make test-drivers`, which runs the deep tests that are spared the detector.
func (t tree) driverTier() (dirs []string, skip string) {
	return t.tier(slices.Sorted(maps.Keys(deepTests)), func(dir, test string) bool {
		return deepTests[dir].has(test) && isSpared(dir, test)
	})
}

// tier returns the candidates that have something to run, and a pattern of their other tests.
func (t tree) tier(candidates []string, runs func(dir, test string) bool) (dirs []string, skip string) {
	var skipped []string
	for _, dir := range candidates {
		others := slices.DeleteFunc(slices.Clone(t[dir].testNames), func(test string) bool { return runs(dir, test) })
		allSkipped := len(others) > 0 && len(others) == len(t[dir].testNames)
		if t[dir].hasTests && !allSkipped {
			dirs = append(dirs, dir)
			skipped = append(skipped, others...)
		}
	}
	return dirs, patternOf(skipped)
}
