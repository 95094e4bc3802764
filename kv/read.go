package kv

import "bytes"

// Record is what is stored under a key.
type Record struct {
	Value []byte
	// Expire is the second from which the record is gone, since key.EpochUnix; 0 = never.
	Expire uint32
	// Version is that of the log entry that wrote the record; see Outcome.Version. It rises with
	// the log, also across splits, but records written by one entry may share it.
	Version uint64
	// WriteTimeMS is the leader's clock at the write, in Unix milliseconds.
	WriteTimeMS uint64
}

// Query is a read of any number of records of one shard: a *Lookup, a *Range, a *Select, a *Find, a *TxnGet,
// an *Inspect or a Resume. It may alias the request buffer and is not used after it has been answered. A front
// returns a nil Query for a request that is to be answered with the status Invalid.
type Query interface {
	Operation
	query()
}

// Lookup asks for the records of some keys, in that order. Those that do not exist are
// left out; a key that is there twice is answered twice.
type Lookup struct {
	// Prefix followed by an element of Keys is a stored key; results carry the key without Prefix.
	// It is kept separately because a long hash key would otherwise be repeated for every key.
	Prefix []byte
	Keys   [][]byte
	// KeyFrom is where the part of Keys begins that is returned.
	KeyFrom int
	Want
}

// Range asks for the records of a Span, in the order of keys.
type Range struct {
	Span
	// HashKeys and SortKeys leave out what does not pass.
	HashKeys, SortKeys Filter
	// Unhashed, if set, selects only records with an empty hash key and a sort key in this range.
	// Such records are placed by the hash of their sort keys, so no Span can express the range.
	Unhashed *SortKeys
	// Where, if set, leaves out records for which it is false. It is given the whole stored
	// key, and may keep nothing of either.
	Where func(stored []byte, r *Record) bool
	// Reverse goes from the end of the span to its begin. The answer is in the order of
	// keys nevertheless.
	Reverse bool
	// MaxExamined ends the read after so many stored rows, including expired and filtered ones; 0 =
	// no limit. It bounds the work of a read whose filter lets little through. A read that can be
	// continued only behind its last record does not count deleted rows, and goes on until it has a record.
	MaxExamined int
	// KeyFrom is where the part of stored keys begins that is returned.
	KeyFrom int
	// Open keeps the rest of the range for a Resume when a limit ends the read. What
	// follows examines no more than MaxRows at a time.
	Open bool
	// Firsts returns only the first record of each hash key, and steps over the others. Such a read
	// goes forward and knows no filters. Its limits end it only between slots, so the first bytes of
	// Rows.Next are enough to go on. Record.Expire is the expiry of the whole hash key; see package object.
	Firsts bool
	Want
}

// SortKeys are those from From on and below To; nil To is no end.
type SortKeys struct{ From, To []byte }

// Has reports whether a sort key is among them.
func (s *SortKeys) Has(sortKey []byte) bool {
	return bytes.Compare(s.From, sortKey) <= 0 && (s.To == nil || bytes.Compare(sortKey, s.To) < 0)
}

// Resume is the handle of a server-side cursor left by a Range with Open set. As a Query it reads
// the next page. A handle is valid once; the answer carries the next one in Rows.Open.
type Resume int64

func (*Lookup) query() {}
func (*Range) query()  {}
func (Resume) query()  {}

// Want holds the options that queries share: the form of the results and their limits.
type Want struct {
	// HashKey, unless empty, is that of every record asked for.
	HashKey []byte
	// As writes the records. Without it they are only counted.
	As Encoder
	// NoValues returns keys alone.
	NoValues bool
	// MaxRows and MaxBytes (of keys and values, as returned) end the read; 0 = no limit.
	// The record that crosses the line is still returned, so that every read makes
	// progress.
	MaxRows, MaxBytes int
}

// Encoder writes records as a protocol has them. Reads call it with what the storage
// engine returned, so that a record is copied once on its way into the reply.
type Encoder interface {
	// AppendRecord appends a record to dst. The key is the part that is returned; it and
	// the record are valid during the call only.
	AppendRecord(dst, key []byte, r *Record) []byte
	// Overhead is the most that AppendRecord adds to the lengths of key and value, in bytes.
	Overhead() int
}

// Collector is an Encoder that hands each record to a function and encodes nothing. The arguments are
// valid during the call only.
type Collector func(key []byte, r *Record)

// AppendRecord implements Encoder.
func (f Collector) AppendRecord(dst, key []byte, r *Record) []byte {
	f(key, r)
	return dst
}

// Overhead implements Encoder.
func (Collector) Overhead() int { return 0 }

// Rows is the answer to a Query and does not alias it. The receiver must call Release.
type Rows struct {
	// Status is OK if all was read that was asked for, or what is left can be resumed;
	// Incomplete if a limit left records behind. Other statuses come without records.
	Status Status
	// Open is the number for a Resume, 0 if there is nothing to go on with.
	Open Resume
	// Next is the first position that a read has not examined, and Stop says why. For a Range it is a stored key.
	Next []byte
	Stop Stop
	// Last is the last position that a Find has examined, which is the Find.At of its next page.
	Last []byte
	// Work is what the read has cost.
	Work Work
	// Selected describes the page of a Select.
	Selected *Selected
	// Count is the number of records.
	Count int
	// CountOnly says that nobody asked for the records themselves.
	CountOnly bool
	// Encoded is the records, nil if there are none, and Bytes the length of their keys
	// and values.
	Encoded Encoded
	Bytes   int
}

// Stop says why a page has ended. The numbers are on the wire.
type Stop uint8

// The reasons.
const (
	StopAtEnd   Stop = iota // nothing is left
	StopAtRows              // Want.MaxRows
	StopAtBytes             // Want.MaxBytes, or the memory for answers
	StopAtWork              // the limit on what a page examines
	StopAtTime              // the table's limit on the time of a read
	StopAtDisk              // the rest is not in memory, and the read cannot begin again
)

// Work is what a read has examined, whatever it has returned.
type Work struct {
	// Rows counts the records and index entries that were walked, and Lookups the records that were fetched by key.
	Rows, Lookups int
	// Bytes is what the engine has delivered for them.
	Bytes int
	// Filtered is the bytes of values that expressions have gone through, once for each pass.
	Filtered int
}

// Cost weighs the work. Its unit is one pass over one byte of a value, which takes about a nanosecond.
func (w *Work) Cost() int {
	const rowCost, lookupCost = 256, 4 << 10
	return w.Rows*rowCost + w.Lookups*lookupCost + w.Bytes + w.Filtered
}

// Encoded is records as an Encoder wrote them.
type Encoded interface {
	// AppendTo appends all records to dst.
	AppendTo(dst []byte) []byte
	// Release gives the memory back and must be the last use.
	Release()
}

// Release gives the memory of the rows back and must be their last use.
func (r *Rows) Release() {
	if r.Encoded != nil {
		r.Encoded.Release()
	}
	*r = Rows{}
}
