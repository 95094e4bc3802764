package kv

import (
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// Update changes records of one partition of an ordered table. Its steps are applied in order
// within one log entry, and each sees the effects of those before it. A step that is refused does
// not affect the others; its outcome says why.
//
// If MaxRemoved or the leader's allowance of memory stops a step, that step is the last to have an outcome. The caller
// continues with a new Update of Step.Rest and the steps that follow.
type Update struct {
	Partition uint16 // its first slot
	Once      Once
	Steps     []Step // one or more
}

// Once is the idempotency token of an Update. It allows a retry after a lost reply: the first copy
// in the log is applied, and later copies get the stored outcome of the first. The zero Once turns
// deduplication off.
//
// A WriteID has taken its place, so it only occurs in old log entries.
type Once struct {
	ID [2]uint64 // a random one
	// UntilMS is the Unix millisecond from which the Update is rejected as Late. The stored outcome
	// is kept beyond that time, so a retry cannot be mistaken for a new write.
	UntilMS uint64
}

// Act is what a Step does. The numbers are on disk.
type Act uint8

// The acts.
const (
	ActPut          Act = 1 // stores a record
	ActAppend       Act = 2 // the same, under the next key of a sequence
	ActRemove       Act = 3 // deletes a record
	ActRemoveRange  Act = 4 // deletes those from Key on and below End
	ActOpenSession  Act = 5
	ActCloseSession Act = 6 // and deletes the records that it owns
	// ActBoundary changes no record. It separates requests that share an Update: the events
	// of the steps behind it go into a change of their own. If a step before it was Invalid, they
	// are not carried out: that ends a stream of requests, and its client sends them again.
	ActBoundary Act = 7
	// ActSkipVersions raises the partition's counter to Step.Version, if it is lower.
	ActSkipVersions Act = 8
)

// MaxSkippedVersion is the highest that ActSkipVersions takes. It leaves the counter room to go on.
const MaxSkippedVersion = 1 << 62

// Step is one change. Which fields count depends on the act. Keys are ordered ones, see
// key.AppendOrdered; numbers of versions and sessions are not negative.
type Step struct {
	Act Act
	Key []byte // of an ActAppend: what the keys of the sequence begin with
	End []byte // of an ActRemoveRange

	// If is the version that the record must have; or IfNew, or IfWhatever.
	If int64
	// Session is the owner of a record that is put, or NoSession. For ActCloseSession it is the
	// session to close. For ActOpenSession a positive number is used as the id, and any other lets
	// the partition draw one.
	Session int64
	// Version and Modifications override the numbers of a put, for tools that migrate records. They
	// are normally Drawn. An overridden version does not move the partition's counter; ActSkipVersions does.
	Version, Modifications int64
	Timeout                uint32 // of an ActOpenSession, in milliseconds
	Identity               []byte // of whoever puts the record or opens the session
	Value                  []byte
	Deltas                 []uint64 // of an ActAppend: what is added to each part of the last key
	Indexes                []IndexKey
}

// Sentinel values for the numeric fields of a Step.
const (
	// IfWhatever in Step.If makes the step unconditional.
	IfWhatever int64 = -2
	// IfNew in Step.If requires that the record does not exist.
	IfNew int64 = -1
	// NoSession marks a record that is not ephemeral.
	NoSession int64 = -1
	// Drawn in Step.Version or Step.Modifications lets the partition assign the number.
	Drawn int64 = -1
)

// IndexKey is a further key under which an index finds a record. The key is an ordered
// one. Several records may have the same, and one record several in an index.
type IndexKey struct{ Index, Key []byte }

// StepOutcome is what became of a Step.
type StepOutcome struct {
	// Status is OK; NotFound, if there was nothing to delete; Unmet, if the record has
	// another version; NoOwner, if there is no such session; or Invalid. It is Incomplete if the update has ended in
	// front of this put or delete, which never happens to the first step.
	Status Status
	Stamps Stamps // of a record that was put
	// WriteTimeMS is that of the record.
	WriteTimeMS uint64
	// Key is that of a record that was appended. For other acts it is set only if a limit has
	// ended the update at this step; for an ActRemoveRange it is then where to continue.
	Key     []byte
	Session int64 // that was opened
}

// MaxRemoved is the most records that the range deletions and closing sessions of one request
// delete together. An Update with several requests also ends at the first ActBoundary by which it
// has deleted that many. This bounds its memory, and how long it holds up the shard's other writes.
//
// Removals that are to be atomic by themselves, such as the ends of unrelated sessions, must
// therefore be separated by boundaries. The limit decides outcomes, so all replicas must have the same.
const MaxRemoved = 10_000

// Rest returns the step that continues s if out shows that s stopped at a limit. The caller
// submits it in a new Update, so a deletion of that size is not atomic.
func (s *Step) Rest(out *StepOutcome) (rest Step, more bool) {
	if out.Status == Incomplete {
		return *s, true
	}
	if len(out.Key) == 0 || s.Act != ActRemoveRange && s.Act != ActCloseSession && s.Act != ActBoundary {
		return Step{}, false
	}
	rest = *s
	if s.Act == ActRemoveRange {
		rest.Key = out.Key
	}
	return rest, true
}

// Stamps is the metadata of a record in an ordered table. It is stored as a prefix of Record.Value;
// see CutStamps. Stamps.Version is the version that clients see, and is distinct from
// Record.Version.
type Stamps struct {
	// Version is drawn from a counter of the partition at each put.
	Version int64
	// Modifications counts the puts since the record was created.
	Modifications int64
	CreatedMS     uint64
	Session       int64 // that owns the record, or NoSession
	Identity      []byte
	Indexes       []IndexKey
}

// Event is one item of a notification: a record was put or deleted, or a range was deleted. The
// events of a request are stored together in a row of kind key.RowChange. They are separate from
// the change feed of package feed, and carry no values.
type Event struct {
	What    What
	Version int64  // of a record that was put
	Key     []byte // ordered
	End     []byte // of a range
}

// What an Event says. The numbers are on disk.
type What uint8

// What there is.
const (
	Created      What = 1
	Modified     What = 2
	Removed      What = 3
	RemovedRange What = 4
)

// An encoded Update, behind its kind:
//
//	┌───────────────────┬─────────┬──────────────────────────┬──────────────────┐
//	│ first slot u16 BE │ once u8 │ id 2 u64, until u64 if 1 │ steps to the end │
//	└───────────────────┴─────────┴──────────────────────────┴──────────────────┘
//	step, by act u8:
//	1 put, 2 append │ key │ if i64 │ session i64 │ version i64 │ modifications i64 │ identity │ value
//	                │ deltas u32 │ as many u64 │ indexes u32 │ as many times: index │ key
//	3 remove        │ key │ if i64
//	4 remove range  │ key │ end
//	5 open session  │ session i64 │ timeout u32 │ identity
//	6 close session │ session i64
//	7 boundary      │
//	8 skip versions │ version i64
//
// Keys, values and identities are blocks.

// Valid implements Write.
func (u *Update) Valid() bool {
	for i := range u.Steps {
		if !u.Steps[i].valid() {
			return false
		}
	}
	return len(u.Steps) > 0
}

func (s *Step) valid() bool {
	switch s.Act {
	case ActPut, ActAppend:
		return s.validRecord() && (s.Act == ActPut) == (len(s.Deltas) == 0) && (s.Act == ActPut || s.Deltas[0] > 0)
	case ActRemove:
		return s.If >= IfWhatever && key.Ordered(s.Key)
	case ActRemoveRange:
		return key.Ordered(s.Key) && key.Ordered(s.End)
	case ActOpenSession, ActBoundary:
		return true
	case ActCloseSession:
		return s.Session >= 0
	case ActSkipVersions:
		return s.Version >= 0 && s.Version <= MaxSkippedVersion
	}
	return false
}

func (s *Step) validRecord() bool {
	return s.If >= IfWhatever && s.Session >= NoSession && s.Version >= Drawn && s.Modifications >= Drawn &&
		key.Ordered(s.Key) && !slices.ContainsFunc(s.Indexes, func(x IndexKey) bool { return !key.Ordered(x.Key) })
}

// Size implements Write.
func (u *Update) Size() int {
	n := 1 + key.SlotLen + 1
	if u.Once != (Once{}) {
		n += 3 * 8
	}
	for i := range u.Steps {
		n += u.Steps[i].size()
	}
	return n
}

func (s *Step) size() int {
	switch s.Act {
	case ActPut, ActAppend:
		n := 1 + 4*8 + 3*blockLen + len(s.Key) + len(s.Identity) + len(s.Value) + 2*4 + 8*len(s.Deltas)
		for _, x := range s.Indexes {
			n += 2*blockLen + len(x.Index) + len(x.Key)
		}
		return n
	case ActRemove:
		return 1 + blockLen + len(s.Key) + 8
	case ActRemoveRange:
		return 1 + 2*blockLen + len(s.Key) + len(s.End)
	case ActOpenSession:
		return 1 + 8 + 4 + blockLen + len(s.Identity)
	case ActBoundary:
		return 1
	}
	return 1 + 8
}

// AppendTo implements Write.
func (u *Update) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, byte(KindUpdate)), u.Partition)
	dst = appendBool(dst, u.Once != (Once{}))
	if o := u.Once; o != (Once{}) {
		for _, n := range [...]uint64{o.ID[0], o.ID[1], o.UntilMS} {
			dst = binary.BigEndian.AppendUint64(dst, n)
		}
	}
	for i := range u.Steps {
		dst = u.Steps[i].appendTo(dst)
	}
	return dst
}

func (s *Step) appendTo(dst []byte) []byte {
	dst = append(dst, byte(s.Act))
	switch s.Act {
	case ActPut, ActAppend:
		dst = appendBlock(dst, s.Key)
		for _, n := range [...]int64{s.If, s.Session, s.Version, s.Modifications} {
			dst = binary.BigEndian.AppendUint64(dst, uint64(n))
		}
		dst = appendBlock(appendBlock(dst, s.Identity), s.Value)
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(s.Deltas)))
		for _, d := range s.Deltas {
			dst = binary.BigEndian.AppendUint64(dst, d)
		}
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(s.Indexes)))
		for _, x := range s.Indexes {
			dst = appendBlock(appendBlock(dst, x.Index), x.Key)
		}
	case ActRemove:
		dst = binary.BigEndian.AppendUint64(appendBlock(dst, s.Key), uint64(s.If))
	case ActRemoveRange:
		dst = appendBlock(appendBlock(dst, s.Key), s.End)
	case ActOpenSession:
		dst = binary.BigEndian.AppendUint64(dst, uint64(s.Session))
		dst = appendBlock(binary.BigEndian.AppendUint32(dst, s.Timeout), s.Identity)
	case ActCloseSession:
		dst = binary.BigEndian.AppendUint64(dst, uint64(s.Session))
	case ActSkipVersions:
		dst = binary.BigEndian.AppendUint64(dst, uint64(s.Version))
	}
	return dst
}

// readUpdate reads an Update behind its kind; keep says whether the steps are wanted too.
func (d *Decoder) readUpdate(f *fields, keep bool) (valid bool) {
	d.update = Update{Partition: f.u16(), Steps: d.update.Steps[:0]}
	once := f.flag()
	if once {
		d.update.Once = Once{ID: [2]uint64{f.u64(), f.u64()}, UntilMS: f.u64()}
	}
	valid = f.Len() > 0 && once == (d.update.Once != (Once{}))
	for f.Len() > 0 {
		s := f.step()
		valid = valid && s.valid()
		if keep {
			d.update.Steps = append(d.update.Steps, s)
		}
	}
	return valid
}

func (f *fields) i64() int64 { return int64(f.u64()) }

// count reads the length of a list whose elements take at least each bytes. A length that the
// remaining input cannot hold is rejected, so that it cannot cause a huge allocation.
func (f *fields) count(each int) int {
	n := uint64(f.u32())
	if n*uint64(each) > uint64(f.Len()) {
		f.Fail("count exceeds the remaining data")
		return 0
	}
	return int(n)
}

func (f *fields) step() Step {
	s := Step{Act: Act(f.Byte())}
	switch s.Act {
	case ActPut, ActAppend:
		s.Key = f.block()
		s.If, s.Session, s.Version, s.Modifications = f.i64(), f.i64(), f.i64(), f.i64()
		s.Identity, s.Value = f.block(), f.block()
		for range f.count(8) {
			s.Deltas = append(s.Deltas, f.u64())
		}
		for range f.count(2 * blockLen) {
			s.Indexes = append(s.Indexes, IndexKey{f.block(), f.block()})
		}
	case ActRemove:
		s.Key, s.If = f.block(), f.i64()
	case ActRemoveRange:
		s.Key, s.End = f.block(), f.block()
	case ActOpenSession:
		s.Session, s.Timeout, s.Identity = f.i64(), f.u32(), f.block()
	case ActCloseSession:
		s.Session = f.i64()
	case ActSkipVersions:
		s.Version = f.i64()
	}
	return s
}
