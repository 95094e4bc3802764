// Package kv defines the operations of the store, their results and their encoding in the raft log,
// independently of any client protocol. A front (front/...) translates requests into these types,
// and nothing below a front knows a protocol. The package executes nothing itself: replica/apply
// applies writes and replica/read answers queries.
//
// A [Write] is validated and encoded on the leader, replicated as part of a log entry, decoded on
// every replica by a [Decoder], and answered with an [Outcome]. The writes that a table accepts
// depend on its data model:
//
//	records   Put, Remove, Add, Mutate, Txn, Edit, KeyStep, Wipe, Duplicate
//	ordered   Update
//	bins      Operate, TxnStep, Drop, Index, Duplicate
//
// Reads do not go through the log. A point read takes a stored key (see package key) and yields a
// [Record]; any other read is a [Query] and yields [Rows].
//
// Failure is reported at two levels. A [Status] is the result of an operation that was executed,
// such as a condition that did not hold. An error of one of the [Classes] means that the operation
// was rejected or, for [ErrTimeout], that its result is unknown.
//
// Write times are Unix milliseconds, whereas expiry times are seconds since key.EpochUnix.
// Constants described as being "on disk" appear in logs or databases and must never be renumbered.
//
// Within this module, kv imports only its own subpackages.
package kv
