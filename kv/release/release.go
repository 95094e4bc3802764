// Package release defines the release level from which a cluster may use each feature. A cluster reaches a
// level once all its servers can read the data that the level's features store and send; see
// docs/reference/release-levels.md.
package release

// A Feature is a format or behaviour that older releases cannot read, or would apply differently. Its value
// is the release level that introduced it, and never changes.
type Feature int32

// The features, by level. Level 0 is everything that commit 0b606ae2 writes.
const (
	// RedisDatabases lets a table have a Redis database number.
	RedisDatabases Feature = 2
	// Transactions adds transactions across hash keys for the records model.
	Transactions Feature = 4
	// EntryLevel records, in each log entry of a shard and in each restore, the release level at which it was
	// created.
	EntryLevel Feature = 8
	// StampedRules makes a deferred rule count as a write of its records, and distinguishes rules that have the
	// same version.
	StampedRules Feature = 8
	// ReadsDuringPasses lets a transaction read a hash key while some of its changes have yet to be written to
	// the change feed.
	ReadsDuringPasses Feature = 8
	// SharedReceipts sends the outcomes of transactions to archives and duplication targets.
	SharedReceipts Feature = 8
	// RankedWipes makes a restore replay a wipe from another cluster only on records that are older than the
	// wipe.
	RankedWipes Feature = 8
	// ConditionsFirst makes a transaction step test all its conditions before it applies any mutation.
	ConditionsFirst Feature = 8
	// WriteIDs makes a shard apply a write at most once, and store its outcome for retries.
	WriteIDs Feature = 9
	// WholeDefaultTTL rounds up the expiry that the default TTL gives to writes from Arion's own clients.
	WholeDefaultTTL Feature = 9
	// BoundedReads lets followers serve reads with bounded staleness.
	BoundedReads Feature = 9
	// Batches allows transactions on thousands of hash keys, with several steps per shard.
	Batches Feature = 9
	// ConsumerGroups lets several workers share a change feed, and stores their positions in the table.
	ConsumerGroups Feature = 9
	// ChangeDetails adds old values and expiry events to the change feeds of tables that enable them.
	ChangeDetails Feature = 9
	// Queries adds expressions to the records model: filters, conditions, field updates and secondary indexes.
	Queries Feature = 9
	// Scans lets a select have key filters, a sort order and aggregates, and read several shards.
	Scans Feature = 10
	// Arrays adds array elements, sizes and case-insensitive comparisons to filters, updates and indexes.
	Arrays Feature = 10
	// ExactChanges makes the change feed evaluate expiries in the same way as the write did, and report
	// combined commands as separate writes.
	ExactChanges Feature = 10
	// UnindexedDeletes lets a large delete skip the background pass if the sort key prefixes of the indexes
	// cover few of its records.
	UnindexedDeletes Feature = 10
	// CountedEntries counts index entries against the budgets of writes, deletes and background steps.
	CountedEntries Feature = 11
	// ElementWise makes null tests and grouped aggregates apply to each element of an array. It also lets a
	// paused delete by filter finish with a sweep.
	ElementWise Feature = 11
	// Allowances records in each log entry how much a request may change at once. Larger work is split up.
	Allowances Feature = 12
	// MeteredPatterns limits the time that a write of the bins model spends on regular expressions, and the
	// total work of its log entry.
	MeteredPatterns Feature = 12
	// CompletedPages lets a duplication treat the transactions in a divided page as complete once the whole
	// page has arrived.
	CompletedPages Feature = 12
	// UserNumbers distinguishes a new user from a dropped user with the same name.
	UserNumbers Feature = 12
	// Extents makes every server report which parts of a table a scan may read, so that the loss of a part is
	// detected.
	Extents Feature = 12
	// Aerospike82 evaluates the operations of the bins model as Aerospike 8.2 does. It adds the forms that text
	// expressions need, subcodes, and corrected results. New indexes on expressions follow the same rules.
	Aerospike82 Feature = 13
	// LastSecond keeps a record of the bins model alive until the end of the second in which its TTL expires.
	LastSecond Feature = 13
	// FewerDeltas lets a put to a sequence omit trailing deltas, which then count as 0.
	FewerDeltas Feature = 13
	// OriginalResults gives the operations of the bins model Aerospike's results where earlier levels differ from
	// them, and makes patterns in text expressions and string operations follow ICU. New indexes follow the same rules.
	OriginalResults Feature = 14
	// ForgottenRules lets a duplicated table forget a wipe or truncation that can no longer affect any write.
	ForgottenRules Feature = 14
	// ClockBackEntries makes setting a shard's clock back remove the index entries of the rows that it deletes.
	ClockBackEntries Feature = 14
	// Times compares timestamps as instants, and adds the function time.
	Times Feature = 15
	// ComputedUpdates lets an update compute a field from the record's other fields.
	ComputedUpdates Feature = 15
	// Retention lets a write bypass the default TTL or give a TTL only on creation, and lets expressions read and set
	// a record's expiry.
	Retention Feature = 15
	// FeedTimes records since when a shard's change feed is complete, so that a reader can start at a past time.
	FeedTimes Feature = 15
	// WholeEdits makes a transaction or script on one Redis key change nothing if it exceeds a limit.
	WholeEdits Feature = 15
	// DurableDeletes makes the generation of a record of the bins model continue after a durable delete.
	DurableDeletes Feature = 15
	// UndecidedFilters fails a write of the bins model whose filter cannot be evaluated, instead of skipping it.
	UndecidedFilters Feature = 15
	// VersionBases makes the versions of a new table start at a base of its own.
	VersionBases Feature = 15
	// Terms allows a term wherever an expression has a value, gives times one meaning in all expressions, and fails an
	// update whose operand is missing.
	Terms Feature = 16
	// UnchangedExpiry makes an update that sets $expires to its current value leave the stored expiries alone.
	UnchangedExpiry Feature = 16
	// Ranks makes every order sort timestamps by their instants, and long strings by all their bytes.
	Ranks Feature = 16
	// RevisedTimeKeys gives an index on time(a) the keys of the values that only Terms makes times.
	RevisedTimeKeys Feature = 16
	// WholeLimits makes a Redis transaction change nothing if a value becomes too large or a field has no name.
	WholeLimits Feature = 16
	// NamingTimes makes the catalog record when a swap, a rename or a recall gave a table its name.
	NamingTimes Feature = 16
)

// Latest is the highest release level that this build supports.
const Latest = 16

// Minimum is the lowest level at which this build runs a cluster: the level of the previous release. The meta leader
// raises an older cluster to it. Features up to this level are tested only against the level of a log entry or of
// stored state, never against the cluster's level.
const Minimum = 15

// In reports whether the feature is available in a cluster at the given release level.
func (f Feature) In(level int32) bool { return level >= int32(f) }

// Level returns the release level that introduced the feature.
func (f Feature) Level() int32 { return int32(f) }

// Named returns the release level to record in a new log entry or a new restore. The argument is the cluster's
// current level. Named returns that level, or 0 if the cluster does not yet support the feature EntryLevel.
func Named(level int32) int32 {
	if EntryLevel.In(level) {
		return level
	}
	return 0
}
