// Package toolapi gives Arion's own servers and tools the calls of package client that applications do not need.
//
// These calls use the client's private state, so package client implements them on unexported types. [Of] returns
// them for a handle:
//
//	routing, err := toolapi.Of(c).QueryRouting(ctx, "orders") // c is a *client.Client
package toolapi

import (
	"context"
	"iter"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/query"
)

// Of returns the calls of a handle of package client. Any other argument is a compile error.
//
//	*client.Client   Client
//	*client.Table    TableWithQuery
//	*client.Ordered  Ordered
//	*client.Scanner  Scanner
func Of[Handle interface{ calls(h Handle) Calls }, Calls any](h Handle) Calls { return h.calls(h) }

// Extension is an empty struct that a handle embeds, so that Of accepts the handle. Wrapper implements the calls.
//
// The client imports this package, so Of cannot name the client's types, and an exported method on a handle would be
// part of the public API. Embedding instead gives the handle a method that only this package can call.
type Extension[Handle, Calls any, Wrapper interface{ Wrap(h Handle) Calls }] struct{}

//nolint:unused // Of calls it through its type constraint
func (Extension[Handle, Calls, Wrapper]) calls(h Handle) Calls {
	var w Wrapper
	return w.Wrap(h)
}

// Client makes administrative calls.
type Client interface {
	// MetaCall calls the meta service, and then calls outcome to read the reply's error. A call that is not repeatable
	// fails as soon as its outcome is unknown.
	MetaCall(ctx context.Context, rpc string, arg, reply frame.Message, repeatable bool, outcome func() error) error
	// NodeCall calls the server at addr ("host:port"), without retries.
	NodeCall(ctx context.Context, addr, rpc string, arg, reply frame.Message) error
	// QueryRouting asks a meta server for the current routing of a table.
	QueryRouting(ctx context.Context, table string) (*admin.QueryCfgResponse, error)
	// KnownMetaServers returns the addresses of the meta servers that the client uses, without sending a request.
	KnownMetaServers() []string
	// FinalCluster is like ClusterID, but returns 0 while the cluster has had no nodes, since the client may still choose
	// another one.
	FinalCluster() int64
}

// Table duplicates changes to a table, inspects its change feed and indexes, and copies its expiries.
type Table interface {
	// Duplicate sends changes from another cluster's table, whose number is sender. Without changes, it only describes
	// the shard that stores the slot.
	Duplicate(ctx context.Context, slot uint16, sender uint64, changes *kv.Duplicate) (Duplicated, error)
	// DuplicateChecked is Duplicate, after which the shard looks for leftovers. The result's Hidden says whether it has
	// found one. If Next is not empty, the check must continue there.
	DuplicateChecked(ctx context.Context, changes *kv.Duplicate, check Check) (Duplicated, error)
	// DuplicateNotes reads the notes on duplicated transactions whose names are in [from, to), from the shard that stores
	// the slot; see txn.Arrivals. The result's Next is the name at which to continue.
	DuplicateNotes(ctx context.Context, slot uint16, from, to []byte) (Duplicated, error)
	// DuplicateRules inspects the shard that stores the slot. If rules is empty, the result's Rules is a page with the
	// shard's wipes and truncations. Otherwise rules is such a page from another table, and the result says whether it
	// would hide a live record at or after the stored key from. If Next is not empty, the check must continue there.
	DuplicateRules(ctx context.Context, slot uint16, rules, from []byte) (Duplicated, error)
	// PinnedTo returns a handle whose calls fail with client.ErrTableReplaced unless the table has the given number. The
	// number 0 pins the handle to the table that serves its first call.
	PinnedTo(number uint64) Table
	// DuplicateToPegasus sends puts and removes to a table of Apache Pegasus, which knows the sender as clusterID. There
	// must be at least one change, and all must belong to one partition.
	DuplicateToPegasus(ctx context.Context, clusterID int8, changes []feed.Change) error
	// Partitions returns the number of partitions.
	Partitions(ctx context.Context) (int, error)
	// ChangesClock returns the latest time among the shards' clocks, which advance with each write. Once a feed's Until
	// is later, it has delivered everything that the leaders had applied before this call.
	ChangesClock(ctx context.Context) (time.Time, error)
	// IndexProgress returns the percentage of an index that has been built. At 100, the index serves queries.
	IndexProgress(ctx context.Context, index string) (int, error)
	// VerifyIndex looks for records without an index entry, and for entries without a record, on the shards' leaders.
	// Writes may continue during the check.
	VerifyIndex(ctx context.Context, index string) (IndexReport, error)
	// ExpiryRules asks every shard how the records of a table with the records model can expire. Apache Pegasus reports
	// no rules.
	ExpiryRules(ctx context.Context) (ExpiryRules, error)
	// HashExpiry returns the expiry of a Redis hash, and the own expiries of the given fields.
	HashExpiry(ctx context.Context, hashKey []byte, fields [][]byte) (HashExpiry, error)
	// ExpireHash sets the expiry of a Redis hash, as PEXPIREAT does. With ifNone, it keeps an existing expiry.
	ExpireHash(ctx context.Context, hashKey []byte, at time.Time, ifNone bool) error
}

// TableWithQuery is a Table that also reads long results. P is client.QueryPage.
type TableWithQuery[P any] interface {
	Table
	// QueryWith is like Query, but takes options.
	QueryWith(ctx context.Context, q query.Query, o query.Options) (P, error)
}

// Ordered copies the records of an ordered table. R is client.OrderedRecord.
type Ordered[R any] interface {
	// ScanPlaced returns all records, each with its placement.
	ScanPlaced(ctx context.Context) iter.Seq2[Placed[R], error]
	// SkipVersions makes all partitions assign versions of at least next, so that the versions of records that were
	// copied with client.Keeping are never assigned again.
	SkipVersions(ctx context.Context, next int64) error
}

// Scanner extends a scanner. S is *client.Scanner, and R is client.Row.
type Scanner[S, R any] interface {
	// WhereAt is like Where, with the time of now(). All scanners of one command use the same time.
	WhereAt(now time.Time, filter string) (S, error)
	// NextPageOf is like NextPage, but returns at most limit records. A limit of 0 means no limit.
	NextPageOf(ctx context.Context, limit int) ([]R, error)
}
