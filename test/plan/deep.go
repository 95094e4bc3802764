package main

// This file says what is left to `make test-deep`. `make test` runs all other tests.

// deepPackages are directories, with all below them, whose tests `make test` does not even compile.
var deepPackages = []string{
	// These need a browser or another large installation.
	"test/console", "test/helm", "test/image",
	// These test the benchmarks, the harness and the packaging.
	"test/apply", "test/bench", "test/cluster", "test/deploy",
	// These take features through many scenarios in whole clusters. Each feature also has tests beside its code.
	"test/backup", "test/compat", "test/duplicate", "test/embedded", "test/gate", "test/observe", "test/sim",
	"test/split", "test/system", "test/trust",
}

// deepTests are single tests, by directory.
var deepTests = map[string]selection{
	// These need a large installation.
	"auth/kerberos": only("TestTicketsOfARealKDC"),
	"internal/rpc":  only("TestKerberosPrincipalBecomesAUser"),

	// These start clusters. `make test` keeps the short tests, and a sample of the others.
	"test/chaos": allBut(
		"TestLinearizableUnderKills", "TestMutantsFit", "TestOneboxKilled", "TestSumsInOrder",
	),
	"test/docs": only(
		"TestCommandsOfPagesSucceed", "TestGoExamplesRun", "TestPythonThroughKills", "TestTypeScriptExample",
		"TestOtherSetups", "TestPythonWithCurrentTools",
	),
	"test/oxia": only(
		"TestAgainstModel", "TestClientsDependOnTheLeaderAlone", "TestClientsThatNeverRetry", "TestExample",
		"TestOtherSetups",
	),
	"test/released": only(
		"TestEveryFixtureRestores", "TestGeneratedCasesEndAsInTheLastRelease", "TestScriptsOfReleasesEndAlike",
		"TestVolumeWithLargeTableIDsMoves",
	),
	"test/wire": only("TestDamagedFrames", "TestFunctions", "TestOtherSetups"),

	// These repeat a check with many seeds, at every step, or at the largest size.
	"client/embedded":     only("TestRandom", "TestReadersDuringGrowth"),
	"cmd/arion/offline":   only("TestVerifyReadsEveryBlockOfATable"),
	"front/pegasus/admin": only("TestEverySettingAndCallAsEveryRole"),
	"front/redis": only(
		"TestALargeHashAmongOtherKeys", "TestAScriptThatIsStoppedWritesNothing",
		"TestAScriptUsesAHashThatIsTooLargeForACopy", "TestBeyondTheLimitsOfATransaction", "TestExpiryOfALargeHash",
		"TestKeyByKeyStopsLockingHugeHashesWhenMemoryIsUsedUp", "TestNobodySeesAPartOfAWrite",
		"TestRenameAndCopyOfTheLargestHash", "TestRepliesOnLargeHashesAreThoseOfRedis", "TestTheLargestBatch",
		"TestTheLargestValue", "TestTransactionsOnAHugeHashAgreeWithRedis", "TestWalksOfAHugeHashStayOutOfApply",
	),
	"internal/raft":      only("TestConversionSurvivesACrashAtEveryStep"),
	"internal/raft/core": only("TestSeeds"),
	"internal/raft/wal":  only("TestChangedBytes"),
	"kv/bins/txn":        only("TestSumIsRightAtEveryMoment"),
	"kv/query": only(
		"TestPagesEndAlthoughTheirKeysDiffer", "TestRandomQueriesByIndexEqualThoseByScan",
	),
	"meta/reconcile": only("TestAnyTrouble", "TestSimulateSkewedLoad"),
	"replica/apply": only(
		"TestCorpusReplaysInLongerRuns", "TestDuplicatesEndEqual", "TestFieldIndexesMirrorTheStoredRows",
		"TestLargeWritesKeepTheirResults", "TestLargestWriteCanBeRepeatedAndDeletedAtOnce",
		"TestLazyStepsDoWhatEagerOnesDo", "TestLazyWritesDoWhatEagerOnesDo", "TestNoCommandGrowsWithTheStoredData",
		"TestReplicasAgreeOnDetailsWhateverTheyHaveCompacted", "TestReplicasAgreeWhateverTheyHaveCached",
	),
	"replica/engine/gaps": only("TestRandomWritesChangeNoResult"),
	"replica/engine/lsm": only(
		"TestJobsStaySmallWhenALoadIsOverwrittenWithoutRest", "TestLoadIsMergedFewTimesInLittleRoom",
		"TestOverloadIsSlowedEvenly", "TestOverwritesTakeBoundedRoom",
	),
	"replica/engine/rocks": only(
		"TestDamageIsRightOrLoud", "TestDamagedTails", "TestDirectWalksAgreeWithRocksDB",
		"TestGarbageIsFoundByTheSummaries", "TestGetsFromMemoryNeverGoBackInTime",
		"TestGradualCompactionNeedsRoomForOneTable", "TestLoadIsCompactedFewTimesAndThenRests",
		"TestMemtablesStayInBudget", "TestMetamorphic", "TestNoLeak", "TestNoOldValueShowsThroughMerges",
		"TestPinnedTablesSlowWritersUntilTheyAreReleased", "TestPlantedFaultsOfDirectWalksAreFound",
	),
	"replica/engine/mem":      only("TestMetamorphic"),
	"replica/engine/rowcache": only("TestCachedRangesEqualUncached", "TestMetamorphic"),
	"test/read":               only("TestGetManyIsManyGets", "TestReadsInPlaceEqualPlainReads"),
	"replica/bulkload":        only("TestDamagedFiles"),
	"shell":                   only("TestEditingAsInBashAtLength"),
	"shell/transfer/parquet":  only("TestEveryChangedByteGivesRowsOrAnError"),
}

func isDeep(dir, test string) bool { return isWithin(dir, deepPackages) || deepTests[dir].has(test) }
