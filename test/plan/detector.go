package main

// This file says what is spared the race detector, which makes a test several times slower. Such a test still runs
// once: in `make test`, or, if deep.go lists it, in `make test-drivers`.

// drivers are the directories, with all below them, whose tests drive other processes: servers, a browser, compilers
// and interpreters. The detector does not see into those.
var drivers = []string{
	"test/bench", "test/compat", "test/console", "test/docs", "test/helm", "test/image", "test/onebox",
	"test/released", "test/thrifttest",
}

// sequential are packages that import concurrent code and run none of it in their tests. One that starts a goroutine
// itself gets the detector all the same. The detector also watches their code in the cluster tests.
var sequential = []string{
	"backup/pegasus", "client/admin/verify", "client/typed/protocodec", "cmd/arion/dirformat", "config",
	"internal/kvcode", "internal/machine", "internal/raft/core", "internal/raft/logread", "internal/raft/proto",
	"kv/bins/row", "kv/bins/txn", "kv/setting", "meta/events", "meta/rebuild", "ops", "ops/metacmd",
	"replica/apply", "replica/command", "replica/engine/lsm", "replica/engine/sst", "replica/table", "shell/render",
	"shell/transfer/parquet", "shell/transfer/xlsx", "test/linear",
}

// spared are single tests, by directory.
var spared = map[string]selection{
	// These drive other processes, apart from the tests that are named.
	"test/chaos": allBut(
		"TestAbandonedRequestsAreDropped", "TestClocksLeap", "TestDirectGetsUnderFlushes", "TestLinearizableUnderCuts",
		"TestMetaClockLeapsWhileANodeIsAway", "TestMutantsFit", "TestRequestFollowsTheMetaLeader",
	),
	"test/deploy": allBut("TestDrainBeforeStop", "TestMetricsExist"),

	// These start clusters. The tests that are named drive other processes, wait for long spans of simulated time, or
	// repeat one scenario in many variants. Others of their packages take the same paths under the detector.
	"test/backup": only(
		"TestEachRequestFailsInTurn", "TestLongArchive", "TestPegasusFolder", "TestRealS3Server",
	),
	"test/cluster": only(
		"TestCopyFromJustBeforeAStopIsRecognised", "TestEndedServerHoldsNeitherPortNorDirectory",
		"TestMetaServersStopLast", "TestPowerFailsDuringTheFirstStart",
	),
	"test/duplicate": only("TestAwayForLong", "TestMigrationGuide"),
	"test/embedded":  only("TestLanguages", "TestManyWipes"),
	"test/gate":      only("TestCompactionRules", "TestThrottleRates"),
	"test/oxia":      only("TestExample", "TestOtherSetups"),
	"test/sim": only(
		"TestCrossings", "TestEveryStoredStateHasItsCrossings", "TestRegressions",
		"TestRetriesFindTheOutcomeOrSayUnknown", "TestRetriesOutlastAStandby", "TestTwins",
	),
	"test/split": only(
		"TestGrowFromThreeNodesToFive", "TestLinearizableDuringSplit", "TestSpaceComesBack", "TestSplitWaitsForNoTimer",
	),
	"test/system": only(
		"TestABuildWaitsForTheDiskOfAFollower", "TestADeleteWithOldValuesFreesAFullDisk",
		"TestAPassLeavesTheReserveOfAFollowerAlone", "TestARestoreWaitsForSpace", "TestASnapshotLeavesTheReserveAlone",
		"TestAddressesInOtherSetups", "TestErrorsOfInterruptedWritesAreTrue",
		"TestDistantZonesAreHealthy", "TestEventsBetweenTheRequestsOfAnOperation",
		"TestEveryZoneIsServedWhileALinkIsCut", "TestFreeSpaceIsEvenedOut", "TestLeadersFollowThePreferredZone",
		"TestLongScanThroughSplitAndFailover", "TestLostZoneIsNoCutLink", "TestMoveSurvivesAPowerFailureAtEachStep",
		"TestNoArgumentMeansAll", "TestNoRecoveryIsAdvisedForShardsBeyondACutLink", "TestRedisCommandsStayWithOneTable",
		"TestRunbookForTwoLostZones", "TestSpreadIsRepairedAndMissedMeanwhile",
		"TestTxnsOnTheEmptyHashKeyAreRestoredAndDuplicated",
		"TestUnmountedDiskCostsOnlyItsReplicasAndOnlyUntilItReturns", "TestWriteThatExceedsAFrameIsConsumed",
		"TestWriteThatExceedsAFrameIsDuplicatedAndArchived",
	),
	"test/wire":  only("TestOtherSetups"),
	"test/trust": only("TestLimitsFollowTheEffectOfEveryCall", "TestSelectionsAgreeInAllInterfaces"),

	// These have one caller, and are long because of their sizes or their many cases.
	"client/embedded":     only("TestRandom"),
	"cmd/arion/offline":   only("TestVerifyReadsEveryBlockOfATable"),
	"front/pegasus/admin": only("TestEverySettingAndCallAsEveryRole"),
	"front/redis": only(
		"TestALargeHashAmongOtherKeys", "TestAScriptUsesAHashThatIsTooLargeForACopy",
		"TestATransactionThatReadsFieldsDoesNotCopyTheHash",
		"TestBeforeLazyStepsATransactionRefusesTheExpiryOfALargeHash", "TestBeyondTheLimitsOfATransaction",
		"TestCommandsInScriptsAnswerAsInRedis", "TestExpiryOfALargeHash",
		"TestKeyByKeyStopsLockingHugeHashesWhenMemoryIsUsedUp", "TestOneKeyTakesWhatSeveralTake",
		"TestRepliesAreThoseOfRedis", "TestRepliesOnLargeHashesAreThoseOfRedis", "TestTheLargestValue",
		"TestTransactionsOnAHugeHashAgreeWithRedis", "TestWalksOfAHugeHashStayOutOfApply",
	),
	"internal/raft": only(
		"TestDensestRealTrafficIsAccepted", "TestFirstStartCanBeRepeatedAfterACrash", "TestLargestCommandIsReplicated",
	),
	"internal/raft/wal": only("TestBulkyLogIsNotFilled", "TestChangedBytes"),
	"kv/query": only(
		"TestPagesEndAlthoughTheirKeysDiffer", "TestRandomQueriesByIndexEqualThoseByScan",
	),
	"meta/reconcile":      only("TestAnyTrouble", "TestSimulate", "TestSimulateSkewedLoad"),
	"replica/bulkload":    only("TestDamagedFiles"),
	"replica/engine/gaps": only("TestRandomWritesChangeNoResult"),
	"replica/engine/rocks": only(
		"TestDamageIsRightOrLoud", "TestDamagedTails", "TestDirectWalksAgreeWithRocksDB", "TestExchange",
		"TestLoadIsCompactedFewTimesAndThenRests", "TestNoLeak", "TestPlantedFaultsOfDirectWalksAreFound",
	),
	"replica/engine/rowcache": only("TestCachedRangesEqualUncached", "TestShardAgreesWithAMap"),
	"replica/read":            only("TestPagesKeepTheirOrderThroughSplits"),
	"test/read":               only("TestGetManyIsManyGets"),
	"replica/route": only(
		"TestManyHashesAreDeletedInOneStep", "TestRehearsedWalksGiveTheResultsOfApply",
		"TestTheLargestTransactionsAreForwarded",
	),
	"shell": only(
		"TestChangesReadOrRefuseEachOfTheirFlags", "TestExamplesRun", "TestFlagsOfRowsAreHeededRefusedOrWarnedOf",
		"TestEditingAsInBashAtLength",
	),

	// Apply works through its log in order. Only index builds are concurrent, and shorter tests have those.
	"replica/apply": only(
		"TestALazyStepTakesAsManyExpiriesAsAnEagerOne", "TestAMeteredWalkCountsTheRecordsThatItStepsOver",
		"TestCorpusHasEveryKind", "TestCorpusReplays", "TestCorpusReplaysInLongerRuns", "TestDuplicatesEndEqual",
		"TestFieldIndexesMirrorTheStoredRows", "TestForeignWipeBeyondTheLimit", "TestIndexEntriesCountInEveryBudget",
		"TestLargeWritesKeepTheirResults", "TestLargestWriteCanBeRepeatedAndDeletedAtOnce",
		"TestLazyStepsDoWhatEagerOnesDo", "TestLazyWritesDoNotGrowWithTheHashKey", "TestLazyWritesDoWhatEagerOnesDo",
		"TestOutcomesTakeLittleRoomAndNoMemory", "TestReplicasAgreeOnDetailsWhateverTheyHaveCompacted",
		"TestReplicasAgreeWhateverTheyHaveCached", "TestTxnThatRemovesTooMuchChangesNothing",
		"TestWorkOfExpressionsIsBounded",
		// This counts allocated bytes, and under the detector slices.Grow allocates twice.
		"TestLargeOrderedDeleteAllocatesItsBuffersOnce",
	),
}

// alwaysSpared are the spared tests that `make test-spared` leaves out. It runs all others under the detector.
var alwaysSpared = map[string]selection{
	// These only drive other processes, or work in one goroutine.
	"client/embedded":         allBut(),
	"cmd/arion/offline":       allBut(),
	"internal/raft/wal":       allBut(),
	"kv/query":                allBut(),
	"meta/reconcile":          allBut(),
	"replica/apply":           allBut(),
	"replica/bulkload":        allBut(),
	"replica/engine/gaps":     allBut(),
	"replica/engine/rowcache": allBut(),
	"test/chaos":              allBut(),
	"test/deploy":             allBut(),

	// This measures the resident size, which would include the detector's own memory.
	"replica/engine/rocks": only("TestNoLeak"),
}

func isDriver(dir string) bool { return isWithin(dir, drivers) }

func isSpared(dir, test string) bool { return isDriver(dir) || spared[dir].has(test) }
