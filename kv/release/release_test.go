package release

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A released level gets no further feature: servers of that release would claim to have it.
func TestLevelsNeverChange(t *testing.T) {
	pinned := [...][]Feature{
		2: {RedisDatabases},
		4: {Transactions},
		8: {EntryLevel, StampedRules, ReadsDuringPasses, SharedReceipts, RankedWipes, ConditionsFirst},
		9: {WriteIDs, WholeDefaultTTL, BoundedReads, Batches, ConsumerGroups, ChangeDetails, Queries},

		10: {Scans, Arrays, ExactChanges, UnindexedDeletes},
		11: {CountedEntries, ElementWise},
		12: {Allowances, MeteredPatterns, CompletedPages, UserNumbers, Extents},
		13: {Aerospike82, LastSecond, FewerDeltas},
		14: {OriginalResults, ForgottenRules, ClockBackEntries},
		15: {Times, ComputedUpdates, Retention, FeedTimes, WholeEdits, DurableDeletes, UndecidedFilters, VersionBases},
		16: {Terms, UnchangedExpiry, Ranks, RevisedTimeKeys, WholeLimits, NamingTimes},
	}
	count := 0
	for level, features := range pinned {
		for _, f := range features {
			require.True(t, f.In(int32(level)) && !f.In(int32(level-1)), "a feature of level %d has moved to %d", level, f)
			count++
		}
	}
	require.Len(t, pinned, Latest+1)
	source, err := os.ReadFile("release.go")
	require.NoError(t, err)
	require.Equal(t, strings.Count(string(source), " Feature = "), count, "a feature is not pinned")
}
