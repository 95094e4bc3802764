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
	"test/sim":             only("TestTwins", "TestRegressions"),
}

// notRepeated are long tests of `make test` that `make test-deep` does not run again.
var notRepeated = []string{
	// These work in child processes, which the race detector does not watch.
	"TestPythonPackage", "TestGoExamplesRun", "TestDamagedFiles", "TestOneboxKilled",
	// These are about sizes, and the detector takes minutes over their bytes. Smaller writes take the same paths.
	"TestWriteThatExceedsAFrameIsConsumed", "TestWriteThatExceedsAFrameIsDuplicatedAndArchived",
	// These apply long logs in order. Only index builds are concurrent in apply, and other tests have those.
	"TestCorpusReplays", "TestCorpusReplaysInLongerRuns", "TestDuplicatesEndEqual",
	"TestLazyStepsDoWhatEagerOnesDo", "TestLazyWritesDoWhatEagerOnesDo",
}

// drivers are the directories, with all below them, whose tests drive other processes. The race detector would watch
// only their harnesses, so `make test-deep` runs just their deep tests, and without the detector.
var drivers = []string{"test/bench", "test/compat", "test/helm", "test/released", "test/thrifttest"}

func isDriver(dir string) bool {
	return slices.ContainsFunc(drivers, func(root string) bool { return strings.HasPrefix(dir+"/", root+"/") })
}

// driverTier returns the drivers that have deep tests, and a pattern of their other tests for go test -skip.
func (t tree) driverTier() (dirs []string, skip string) {
	var skipped []string
	for _, dir := range slices.Sorted(maps.Keys(deepTests)) {
		if isDriver(dir) {
			dirs = append(dirs, dir)
			skipped = append(skipped, slices.DeleteFunc(slices.Clone(t[dir].testNames), deepTests[dir].has)...)
		}
	}
	return dirs, patternOf(skipped)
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
	var skipped []string
	for _, dir := range slices.Sorted(maps.Keys(t)) {
		var deep []string
		for _, test := range t[dir].testNames {
			if deepTests[dir].has(test) {
				deep = append(deep, test)
			}
		}
		allDeep := len(deep) > 0 && len(deep) == len(t[dir].testNames)
		if t[dir].hasTests && !allDeep {
			dirs = append(dirs, dir)
			skipped = append(skipped, deep...)
		}
	}
	return dirs, patternOf(skipped)
}
