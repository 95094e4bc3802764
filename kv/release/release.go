// Package release says from which release level on a cluster may use each feature. A level is reached once all servers
// can read what its features store and send; see docs/reference/release-levels.md.
package release

// Feature is something that earlier releases cannot read, or would apply differently. Its value is its release level,
// which never changes.
type Feature int32

// The features, by level. Level 0 is everything that commit 0b606ae2 writes.
const (
	// WholeRestores gives backups a cut and changes their marks, so that restores keep transactions whole.
	WholeRestores Feature = 1
	// TrackedDuplication has a duplication keep track of the transactions of model bins.
	TrackedDuplication Feature = 1
	// ExtraBackups has a plan make an extra backup when a table's name changes hands.
	ExtraBackups Feature = 1
	// DefaultTTLSweep lets a compaction give the default TTL to older records.
	DefaultTTLSweep Feature = 1
	// Restamps lets a duplication correct write times that are far ahead.
	Restamps Feature = 1
	// BinsCorrections brings resumable jobs, and the first corrections to the results of model bins.
	BinsCorrections Feature = 1
	// Edits are the writes of Redis's clients, with their expiries in milliseconds.
	Edits Feature = 2
	// RedisDatabases lets a table have a database number.
	RedisDatabases Feature = 2
	// ListOrder corrects the order of results from the unordered lists of model bins.
	ListOrder Feature = 2
	// SkippedVersions lets a copy raise the versions of an ordered table.
	SkippedVersions Feature = 2
	// LargeRecords lets a record of model bins exceed 1 MB.
	LargeRecords Feature = 3
	// Decimals lets a write ask for decimal numbers.
	Decimals Feature = 3
	// LazyWrites delete a large range, or set the expiry of a large hash key, at a fixed cost.
	LazyWrites Feature = 4
	// Transactions work across the hash keys of model records.
	Transactions Feature = 4
	// ScriptRight lets a role have the right to run scripts.
	ScriptRight Feature = 4
	// MeteredSteps count a walk in a transaction as the work that it does.
	MeteredSteps Feature = 5
	// ComparedPieces lets replicas be compared piece by piece.
	ComparedPieces Feature = 6
	// LazySteps change the expiry of a large hash key within a transaction at a fixed cost.
	LazySteps Feature = 7
	// ShortRewrites take fewer records in each step of a pass.
	ShortRewrites Feature = 7
	// RepeatedMarks has a restore know the marks that are repeated behind rules.
	RepeatedMarks Feature = 7
	// Swaps exchange two tables.
	Swaps Feature = 8
	// EntryLevel has each log entry of a shard, and each restore, name the level at which it was made.
	EntryLevel Feature = 8
	// StampedRules makes a deferred rule a write of its records, and tells rules of one version apart.
	StampedRules Feature = 8
	// ReadsDuringPasses lets a transaction read a hash key whose changes the feed is still owed.
	ReadsDuringPasses Feature = 8
	// SharedReceipts passes the outcomes of transactions on to archives and duplicates.
	SharedReceipts Feature = 8
	// RankedWipes has a restore replay the wipe of another cluster only on the records that are older than the wipe.
	RankedWipes Feature = 8
	// KeptExpiry lets an increment or a put keep a record permanent in a table with a default TTL.
	KeptExpiry Feature = 8
	// TxnIncrements allows increments in a transaction on one hash key.
	TxnIncrements Feature = 8
	// ConditionsFirst has a step of a transaction test all its conditions before any mutation.
	ConditionsFirst Feature = 8
	// WriteIDs has a shard apply a write at most once, and keep its outcome for retries.
	WriteIDs Feature = 9
	// WholeDefaultTTL rounds up the default TTL of the writes of Arion's own clients.
	WholeDefaultTTL Feature = 9
	// BoundedReads lets followers answer reads with a greatest age.
	BoundedReads Feature = 9
	// DuplicationFilters lets a duplication have a name and a filter.
	DuplicationFilters Feature = 9
	// Batches are transactions on thousands of hash keys, with several steps in a shard.
	Batches Feature = 9
	// FewerTrips lets Redis's front read a pipeline at once, and send a script to the leader of its keys.
	FewerTrips Feature = 9
	// ConsumerGroups lets workers share a change feed, and has the table keep their places.
	ConsumerGroups Feature = 9
	// ChangeDetails adds old values and expiries to the feeds of the tables that ask for them.
	ChangeDetails Feature = 9
	// LeaderZones lets a table prefer zones for its leaders.
	LeaderZones Feature = 9
	// Queries brings expressions to model records: filters, conditions, updates of fields, and secondary indexes.
	Queries Feature = 9
	// Scans lets a select have filters on keys, an order, aggregates and several shards.
	Scans Feature = 10
	// Arrays adds the elements of arrays, sizes and comparisons without case to filters, updates and indexes.
	Arrays Feature = 10
	// ExactChanges has the feed judge expiries as the write did, and treat joined commands as separate writes.
	ExactChanges Feature = 10
	// GroupOwners lets a consumer group have an owner, and report that it does not advance.
	GroupOwners Feature = 10
	// UnindexedDeletes lets a large delete do without a pass if the prefixes of indexes cover few of its records.
	UnindexedDeletes Feature = 10
	// RecordKeys has the Idempotency-Key of a single write belong to its record, instead of its hash key.
	RecordKeys Feature = 10
	// ChargedWork lets a table have the limits on bytes count what its requests examine and store.
	ChargedWork Feature = 10
	// UnhashedUpdates lets a Txn update or delete one record with an empty hash key.
	UnhashedUpdates Feature = 10
	// FollowedWrites lets a server tell the leader that further writes of a batch follow a forwarded one.
	FollowedWrites Feature = 10
	// CountedEntries counts the entries of indexes in the budgets of writes, deletes and background steps.
	CountedEntries Feature = 11
	// OwnConditions lets the condition of a write in a transaction see the transaction's earlier writes.
	OwnConditions Feature = 11
	// ElementWise has tests for null and grouped aggregates look at each element of an array. It also lets a paused
	// delete by filter end with a sweep.
	ElementWise Feature = 11
	// HiddenParameters lets a select say which steps of its paths were parameters.
	HiddenParameters Feature = 11
	// CheckedChanges has every meta leader authorize what a call changes in a table.
	CheckedChanges Feature = 11
	// Allowances has each log entry say how much a request may change at once. Larger work is divided.
	Allowances Feature = 12
	// MeteredPatterns limits the time for the patterns of a write to model bins, and the work of its log entry.
	MeteredPatterns Feature = 12
	// CompletedPages ends the doubt about the transactions of a duplication's divided page once all of it has arrived.
	CompletedPages Feature = 12
	// UserNumbers tells a new user from a dropped one of the same name.
	UserNumbers Feature = 12
	// Extents has every server tell which parts of a table a scan may read, so that the loss of one is noticed.
	Extents Feature = 12
	// Aerospike82 evaluates the operations of model bins as Aerospike 8.2 does: with the forms that expressions in text
	// need, with subcodes, and with corrected results. New indexes on expressions follow the same rules.
	Aerospike82 Feature = 13
	// LastSecond lets a record of model bins live through the second in which its TTL ends.
	LastSecond Feature = 13
	// FewerDeltas lets a put to a sequence omit trailing deltas, which then count as 0.
	FewerDeltas Feature = 13
)

// Latest is the highest level of this build.
const Latest = 13

// In reports whether a cluster at a level has the feature.
func (f Feature) In(level int32) bool { return level >= int32(f) }

// Level returns the first level that has the feature.
func (f Feature) Level() int32 { return int32(f) }

// Named returns the level that an entry or a restore names if it is made at a cluster's level. Below EntryLevel that is 0.
func Named(level int32) int32 {
	if EntryLevel.In(level) {
		return level
	}
	return 0
}
