// Package engine is the contract between a shard and its storage.
//
// One Engine holds one shard. Its writes come from one goroutine (the raft
// apply loop); reads come from any. There is no write-ahead log: Apply makes a
// batch visible, Flush makes everything applied so far durable, and what
// survives a crash is always a prefix of the Apply order. The raft log replays
// the rest, which is why the applied index belongs into every batch.
//
// An engine has a single ordered key space:
//   - The records come first. Their keys begin with the slot, so a range of slots is a range of
//     keys.
//   - Everything else follows under InternalPrefix: the shard's bookkeeping, then the rows of
//     transactions (TxnPrefix), index entries (IndexPrefix, FieldIndexPrefix) and the change feed (LogPrefix).
//
// Reads return stored bytes as they are, including expired records and those left behind by a
// split. Hiding them is up to the caller.
//
// Package rocks is the implementation that servers use, and rowcache adds a cache in front of it.
// mem and faulty are for tests, and enginetest checks an implementation against this contract.
package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/record"
)

// InternalPrefix starts every key of internal state (applied index, format).
// No record's key starts so: it would need a hash key of the illegal length 0xFFFF.
// The compaction filter never touches such keys; Compact leaves them out.
//
// Do not modify. Iteration with a nil Upper includes internal keys: a scan on
// behalf of a user passes InternalPrefix as Upper.
var InternalPrefix = key.StoredEnd

// IndexPrefix starts the keys of the entries of indexes, which end with the stored key of a record.
// They are internal, but go with their records when these expire or are of another shard.
//
// Do not modify.
var IndexPrefix = append(bytes.Clone(InternalPrefix), 'x')

// FieldIndexPrefix is IndexPrefix for model records, whose keys have any length. The id of the index follows, and
// from FieldEntryHeadLen on a position of package fieldindex. IndexesEnd lies behind the entries of both kinds.
//
// Do not modify.
var (
	FieldIndexPrefix = append(bytes.Clone(InternalPrefix), 'y')
	IndexesEnd       = key.Successor(FieldIndexPrefix)
)

// FieldEntryHeadLen is the length of FieldIndexPrefix and an id.
const FieldEntryHeadLen = 5 + 8

// TxnPrefix starts the keys of the locks and monitors of transactions. They end with a stored key,
// and compactions treat them like the entries of indexes.
//
// Do not modify.
var TxnPrefix = append(bytes.Clone(InternalPrefix), 'w')

// LogPrefix starts the keys of rows that are written once, each in front of those before it,
// and are deleted from the end. Compactions leave the old ones alone then, which is why
// nothing else of internal state may sort behind them.
//
// Do not modify.
var LogPrefix = append(bytes.Clone(InternalPrefix), 'z')

// IndexedLen is the length of the stored keys that entries end with: a slot and a digest.
const IndexedLen = key.SlotLen + 20

var (
	// ErrClosed answers every call on an engine or iterator after Close.
	ErrClosed = errors.New("engine closed")
	// ErrCorruption marks stored bytes that fail their checksum or structure.
	// The replica must be rebuilt from another; a retry will not help.
	ErrCorruption = errors.New("engine corruption")
	// ErrNoSpace marks a write refused by a full disk or quota. It may heal.
	ErrNoSpace error = noSpaceError{}
	// ErrTooMuch answers a MultiGet whose values may take more than MaxLookup: ask for
	// fewer keys at once. It never answers one key.
	ErrTooMuch = errors.New("engine lookup exceeds the size limit")
	// ErrNotExist answers Open with MustExist on a directory without a database.
	ErrNotExist = errors.New("engine does not exist")
)

// noSpaceError also matches the system's error for a full disk.
type noSpaceError struct{}

func (noSpaceError) Error() string { return "engine out of disk space" }
func (noSpaceError) Unwrap() error { return syscall.ENOSPC }

// MaxLookup bounds the values of one MultiGet in bytes: nobody knows before how large
// they are, and hundreds may be under way.
const MaxLookup = 4 << 20

// Reader has the reads of an Engine or a Snapshot.
type Reader interface {
	// Get appends the stored bytes of key to dst, as append does. found tells
	// an absent key from an empty value. The result belongs to the caller.
	Get(key, dst []byte) (value []byte, found bool, err error)

	// MultiGet looks up all keys in one consistent view. Row i of p belongs to
	// keys[i] and holds no key bytes, only Found and Value. Up to MaxLookup bytes of
	// values are found, more may be ErrTooMuch.
	MultiGet(keys [][]byte, p *Page) error

	// NewIter opens a view of everything applied so far; later writes do not
	// change it. It pins storage until closed, so callers bound its life.
	NewIter(o IterOptions) (Iter, error)
}

// Engine stores one shard. All methods may be called from any goroutine,
// but the order of concurrent Apply calls is then undefined.
type Engine interface {
	Reader

	// NewSnapshot returns a view of everything applied so far, for several reads that must see one moment.
	NewSnapshot(o SnapshotOptions) (Snapshot, error)

	// Apply makes all of b visible at once. It is not durable before a Flush.
	// b may be reused after return. After an error from here or Flush the
	// engine may refuse further writes until reopened; reads go on.
	Apply(b *Batch) error

	// Flush blocks until everything applied before the call is durable.
	Flush() error

	// NewTable begins a file for Ingest, in the place of what is at path. The
	// writer does not depend on the engine, and may outlive it.
	NewTable(path string) (TableWriter, error)

	// Ingest makes the rows of finished tables visible at once, as a batch would,
	// and durable with all that was applied before. The tables must not overlap.
	// It reads none of the rows; after a success the files may be gone.
	Ingest(paths []string) error

	// Checkpoint writes a consistent copy, holding everything applied before
	// the call, into dir. dir must not exist, its parent must; unchanging files
	// are hard links, so it must be on the same file system. The copy can be
	// opened, moved and deleted independently.
	Checkpoint(dir string) error

	// Compact rewrites the key range so that deleted and droppable records give
	// their space back. It returns ctx.Err() soon after ctx is done, ErrClosed
	// if the engine closes meanwhile, and leaves the data valid in any case.
	Compact(ctx context.Context, o CompactOptions) error

	// SetClock tells compactions the shard clock in seconds since
	// record.EpochUnix: the largest stamp applied. Before it goes back, nothing may
	// be stored that has expired by it. Until first set, nothing is dropped. A time counts
	// only once the writes before it are durable: a replay must find what they found.
	SetClock(sec uint32)

	// Stats is cheap enough for every few seconds, not for every request. After
	// Close it returns the zero Stats.
	Stats() Stats

	// Close stops new calls, waits for those inside, makes what was applied
	// durable as far as the disk permits, and frees everything. Iterators still
	// open are closed too and named in the *OpenItersError returned; that is a
	// bug of the caller, the engine is closed nevertheless. A second Close
	// returns nil.
	Close() error
}

// TableWriter writes a file of sorted rows. It is not for concurrent use.
type TableWriter interface {
	// Append adds a batch of puts, whose keys must each be above the last one.
	Append(b *Batch) error
	// Finish completes and syncs the file, which must have a row.
	Finish() error
	// Close frees the writer, finished or not.
	Close()
}

// WriteTable makes a table for e of one batch.
func WriteTable(e Engine, path string, b *Batch) error {
	w, err := e.NewTable(path)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.Append(b); err != nil {
		return err
	}
	return w.Finish()
}

// IterOptions selects what an iterator shows.
type IterOptions struct {
	// Lower is inclusive, Upper exclusive; nil means unbounded. Both are copied.
	Lower, Upper []byte
	// Reverse walks from the largest key below Upper down to Lower.
	Reverse bool
	// ValuePrefix, if positive, cuts values to their first bytes. A walk that
	// needs only headers passes record.HeaderLen and copies no values.
	ValuePrefix int
	// Bulk marks a walk over much data that is not read again soon: it reads
	// ahead and leaves the block cache alone.
	Bulk bool
	// ReadAhead, if positive, is how many bytes of a file a Bulk walk reads at once. The default suits walks over many
	// megabytes.
	ReadAhead int
	// MemoryOnly makes Next fail with ErrNotInMemory, then and ever after, instead of waiting for
	// the disk. See MemoryReader.
	MemoryOnly bool
	// Skip lists spans that the walk leaves out at the cost of one seek each. They may overlap, and are
	// not kept. An iterator without an Upper ignores them.
	Skip []kv.Span
	// GoneAtMS, unless it is 0, allows the walk to leave out records that have expired at this Unix
	// millisecond. It may still show them.
	GoneAtMS uint64
	// Cached allows a cache to answer. It may show expired and foreign records that compactions have dropped.
	Cached bool
	// Direct allows the engine to read its files by a shortcut. It is for clients' reads: apply, backups and
	// verification never set it. Such an iterator reads a Snapshot, and must be as short-lived.
	Direct bool
	// Counts says that the caller only counts the records that are alive at GoneAtMS. A cache may then report them
	// in Page.Counted instead, except for one with an empty sort key. Skip must hide no such record, and
	// ValuePrefix must leave headers whole.
	Counts bool
	// MaxPassed, if positive, allows Next to fail with ErrTooMuch at a longer run of deleted and overwritten entries.
	MaxPassed int
	// Label names the iterator in errors of Close.
	Label string
}

// Pieces returns copies of the parts of the range that Skip leaves, in the order of the walk. There must
// be an Upper.
func (o *IterOptions) Pieces() (pieces []kv.Span) {
	rest := kv.Span{Lower: o.Lower, Upper: o.Upper}
	add := func(s kv.Span) {
		if !s.Empty() {
			pieces = append(pieces, kv.Span{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)})
		}
	}
	byLower := func(a, b kv.Span) int { return bytes.Compare(a.Lower, b.Lower) }
	for _, s := range slices.SortedFunc(slices.Values(o.Skip), byLower) {
		if s = s.And(rest); !s.Empty() {
			add(kv.Span{Lower: rest.Lower, Upper: s.Lower})
			rest.Lower = s.Upper
		}
	}
	if add(rest); o.Reverse {
		slices.Reverse(pieces)
	}
	return pieces
}

// Iter walks a frozen view. It is not for concurrent use, except that Close of
// its engine may run at any time.
type Iter interface {
	// Next replaces the content of p by the next rows: at most maxRows, and no
	// further row once key and value bytes reach maxBytes, but at least one. It
	// may return fewer than allowed; only an empty page means the end. Values
	// of maxRows or maxBytes below 1 count as 1.
	Next(maxRows, maxBytes int, p *Page) error
	// Close frees the view. Further calls do nothing.
	Close()
}

// CompactOptions selects what Compact rewrites.
type CompactOptions struct {
	// From is inclusive, To exclusive; nil From is the first key, nil To the
	// end of user keys.
	From, To []byte
	// Bottom says what becomes of the last level, where most records lie.
	Bottom setting.Bottom
	// Gradual rewrites few files at a time, and gives their space back before it goes on. That
	// needs no more free space than the largest file, but takes longer and leaves smaller files.
	Gradual bool
	// AwaitSnapshots first lets the snapshots from before the last write end, since the compaction would keep the
	// deleted records that they see. The wait is bounded.
	AwaitSnapshots bool
	// Erase also removes the keys of the dropped records from the engine's own lists of files.
	Erase bool
}

// Tuner is an Engine whose settings can change while it runs. The engine that
// replaces another does not adopt them.
type Tuner interface {
	// Tune puts t in force. The zero Tuning is what an engine opens with.
	Tune(t setting.Tuning) error
}

// Purger is an Engine that can give up records of other shards. The engine that
// replaces another does not adopt it.
type Purger interface {
	// Purge lets compactions drop the records outside of these slots, see FilterForeign.
	// Zero Slots are no restriction.
	Purge(owned key.Slots)
}

// Sizer is an Engine that can tell which keys take its space.
type Sizer interface {
	// SizeOf estimates the part of Stats.SizeBytes from lower on and below upper. It may read indexes.
	SizeOf(lower, upper []byte) uint64
}

// Verifier is an Engine that can check the files of its checkpoints. They are links and plain copies,
// so damage on the disk would otherwise pass unseen into a backup or another replica.
type Verifier interface {
	// VerifyFile reads a whole file of a checkpoint, and returns ErrCorruption or a *ReadError if it is damaged.
	VerifyFile(path string) error
}

// Options are the settings of one engine; shared ones belong to the Opener.
type Options struct {
	// MustExist refuses to create: a directory that lost its database must not
	// quietly come back empty under its old identity.
	MustExist bool
	// BeforeFlush, if set, is called before writes become durable, on any
	// goroutine, and returns once the log that the engine must not be ahead of
	// holds all that was applied. It must not call the engine.
	BeforeFlush func()
	// Misread, if set, is called when the engine has found a wrong answer of a shortcut for gets, and has
	// stopped using it. The stored records are intact. It must not call the engine.
	Misread func(difference error)
	// Damaged, if set, is told of each ErrCorruption and *ReadError that the engine meets, also in its background
	// work. It must neither block nor call the engine.
	Damaged func(error)
}

// Opener opens engines that share memory, threads and settings. Two open
// engines must not have the same directory.
type Opener interface {
	Open(dir string, o Options) (Engine, error)
}

// Reserver is an Opener whose engines can leave a part of their disk alone.
type Reserver interface {
	// KeepFree makes every compaction stop rather than leave fewer bytes free. Compact then returns
	// ErrNoSpace, and one that an engine has begun by itself is tried again.
	KeepFree(bytes int64)
}

// Foreign is a database that another program has made. It is only read.
type Foreign interface {
	// Each hands every record to f, in order of the keys. f may not keep the slices.
	Each(f func(key, value []byte) error) error
	// OfFamily reads a short value of another column family, nil if there is none.
	OfFamily(family, key string) ([]byte, error)
	Close()
}

// Stats describes an engine at one moment. Sizes are bytes.
type Stats struct {
	// SizeBytes is what the directory's live tables take on disk.
	SizeBytes uint64
	// HeldBytes is what tables take that merges have replaced, and that open iterators still need.
	HeldBytes uint64
	// EstimatedKeys may be far off after many overwrites and deletions.
	EstimatedKeys uint64
	// LiveBytes estimates the part of SizeBytes that is not expired, deleted, overwritten or foreign.
	LiveBytes uint64
	// EstimatedRecords leaves out such records, and internal keys. An overwrite counts as a new
	// record until it is flushed.
	EstimatedRecords uint64
	// ExpiresIn is how many seconds the clock must advance until enough records have expired to be
	// compacted away, or 0. Only SetClock moves it, so the owner of an idle engine must see to that.
	ExpiresIn uint32
	// MemtableBytes is memory of writes not yet flushed, MemtableKeys their count.
	MemtableBytes uint64
	MemtableKeys  uint64
	// TableFiles counts files on disk, Level0Files those not yet merged.
	TableFiles  uint64
	Level0Files uint64
	// TableReaderBytes is memory for indexes and filters outside the cache.
	TableReaderBytes uint64
	// PendingCompactionBytes estimates what compaction has yet to rewrite.
	PendingCompactionBytes uint64
	RunningCompactions     uint64
	RunningFlushes         uint64
	// FilterDropped counts expired and foreign records discarded by compactions since Open.
	FilterDropped uint64
	// WriteDelayed and WriteStopped tell that Apply is throttled or blocked.
	WriteDelayed bool
	WriteStopped bool
	// WriteBytesPerSec, unless 0, asks writers to keep below that rate until compactions catch up.
	WriteBytesPerSec uint64
	// OpenIters counts iterators not yet closed.
	OpenIters int
	// BackgroundError is the error that stopped background work, or nil. Writes
	// fail while it stands.
	BackgroundError error
	// MustReopen means that Ingest fails until the database is reopened, because it has had a background error.
	MustReopen bool
}

// FilterDrop is the whole rule of the compaction filter in Go: mem uses it and
// tests compare the C++ filter with it.
func FilterDrop(key, stored []byte, clock uint32) bool {
	return (!bytes.HasPrefix(key, InternalPrefix) || attached(key) || bytes.HasPrefix(key, FieldIndexPrefix)) && record.Droppable(stored, clock)
}

// attached reports whether an internal key ends with the stored key of a record.
func attached(key []byte) bool {
	return bytes.HasPrefix(key, IndexPrefix) || bytes.HasPrefix(key, TxnPrefix)
}

// FilterForeign is the rule for records that a split left behind, the twin of the
// C++ filter's: they lie in slots that another shard has.
func FilterForeign(stored []byte, owned key.Slots) bool {
	if attached(stored) && len(stored) > len(IndexPrefix)+IndexedLen {
		stored = stored[len(stored)-IndexedLen:]
	} else if bytes.HasPrefix(stored, FieldIndexPrefix) && len(stored) >= FieldEntryHeadLen {
		stored = fieldindex.RecordAt(stored[FieldEntryHeadLen:])
	}
	return owned.Valid() && len(stored) >= key.SlotLen && !bytes.HasPrefix(stored, InternalPrefix) && !owned.Owns(stored)
}

// OpenIter names one iterator left open at Close.
type OpenIter struct {
	Label        string
	Lower, Upper []byte
	Age          time.Duration
}

// OpenItersError lists iterators left open at Close.
type OpenItersError struct {
	Dir   string
	Iters []OpenIter
}

func (e *OpenItersError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "close %s: %d iterators were open:", e.Dir, len(e.Iters))
	for i, it := range e.Iters {
		if i == maxNamedIters {
			fmt.Fprintf(&b, " and %d more", len(e.Iters)-i)
			break
		}
		fmt.Fprintf(&b, " %q [%q, %q) for %v;", it.Label, it.Lower, it.Upper, it.Age.Round(time.Millisecond))
	}
	return strings.TrimSuffix(b.String(), ";")
}

// maxNamedIters keeps the error readable; the count is always complete.
const maxNamedIters = 8

// CommonPrefix returns the part of key a with which key b begins too. Appending to it does not change a.
func CommonPrefix(a, b []byte) []byte {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n:n]
}
