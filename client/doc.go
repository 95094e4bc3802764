// Package client is the Go client of Arion, with blocking and asynchronous calls.
//
//	c, err := client.Open(ctx, []string{"127.0.0.1:34601"})
//	defer c.Close()
//	t := c.Table("temp")
//	err = t.Set(ctx, hashKey, sortKey, value)
//	v, err := t.Get(ctx, hashKey, sortKey)      // errors.Is(err, client.ErrNotFound)
//	d := t.GetAsync(ctx, hashKey, sortKey)      // *client.Deferred[[]byte]
//
// A record is addressed by a hash key, which chooses the partition, and a sort
// key, which orders the records of one hash key. What is done under one hash key
// in one call is atomic. [Table.Transaction] and [Table.Transact] are atomic across hash keys.
//
// # From tasks to calls
//
//   - Read several records of one hash key: [Table.MultiGet] by sort keys, or [Table.MultiGetRange] by a [Range] with
//     a [Filter]. Both return [Records].
//   - Count the records of a hash key: [Table.SortKeyCount].
//   - Read a range of any size: [Table.Scan]. Divide a table among workers: [Table.UnorderedScanners]. A [Scanner]
//     yields each record as a [Row].
//   - Read or write one record: [Table.Get], [Table.Set], [Table.SetTTL], [Table.Incr] and [Table.Del].
//   - Write many records, or write on a condition: see "Which call to choose".
//   - Find records by the fields of their JSON: [Table.Query] for a page, and [Table.QueryAll] for each [Match].
//     [Table.Aggregate] counts and sums them.
//   - Change fields: [Table.Update]. Change all that match a filter: [Table.UpdateWhere] and [Table.DeleteWhere].
//   - Follow changes: [Table.Changes] alone, or [Table.Consume] in a group of workers.
//   - Use a table of another model than "records": [Table.Ordered] or [Table.Bins].
//
// # Which call to choose
//
// A transaction:
//
//   - [Table.Transact] if the new values depend on what you read. It runs your function with a [Tx], and runs it again
//     after a conflict. Start here.
//   - [Table.Transaction] if the conditions and writes are known in advance. It takes one request.
//   - [Table.Txn] if they also share one hash key, and you need an Else branch or a range delete.
//   - [Bins.Transact], with a [BinTxn], in a table of the model "bins".
//
// A conditional write:
//
//   - [Table.Update] with a condition for fields of one JSON value, and otherwise a transaction.
//   - [Table.BatchDelIf] to delete many keys from your own scan, each under its own condition.
//   - [Table.CheckAndSet], [Table.CheckAndMutate], [Table.CompareExchange] and [Table.SetRowIfAbsent] only if the
//     program must also work with Apache Pegasus.
//
// Deleting a range of one hash key:
//
//   - [Table.ClearRange], or [Table.DelRange] if you need the number of records, which it reads first.
//   - [DeleteRangeMutation] as one step of a [Txn], and [Ordered.DeleteRange] in a table of the model "ordered".
//
// Writing many records:
//
//   - [Table.MultiSet] for one hash key, atomically.
//   - [Table.BatchSet] for any hash keys, each [Entry] with its own outcome.
//   - [Table.SetRows] to store the rows of a scan with their expiry times, as a copy does.
//
// # Failures
//
// Calls that fail temporarily (a leader moves, a server is busy, a
// connection breaks) are repeated within their deadline. Each write is applied at most
// once, and a retry returns the first outcome. If the deadline ends before that,
// IsUnknownOutcome is true of the error. See [RetryPolicy] for other servers.
//
// # Further reading
//
// docs/guides/go.md is the guide. Package typed has string keys and typed values. Tests of programs
// that use this package find a real cluster in test/onebox, and a fake one in test/fakekv.
//
// DESIGN.md, in this directory, describes how the client works.
package client
