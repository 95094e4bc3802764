package gate

import (
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/throttle"
)

// Request is what the gate must know before it looks at the operation itself.
type Request struct {
	Op               load.Op // for statistics and rights; also tells writes from reads
	Table, Partition int32
	// Model is that of the tables which the front's clients can use.
	Model setting.Model
	// Slots, if valid, are those that the request is about, for protocols whose partitions
	// are not the table's. Partition then only labels the request.
	Slots key.Slots
	// Onward adds the partitions that follow in the order of slots, as far as the shard has
	// them.
	Onward bool
	// Hash is that of the key, if Keyed. Clients compute it, so it may lie: the last word
	// is with apply and the reads, which look at the key.
	Hash  uint64
	Keyed bool
	Bytes int  // that the client sent
	Stale bool // any replica may answer, and the answer may be old
	kv.Terms
	// Who is the identity that the front got from auth.Guard. Nil has no rights.
	Who *auth.Caller
	// Needs, unless 0, are the rights that the request needs, instead of those of its Op.
	Needs acl.Rights
	// Set is the only one that a request to a table of bins touches; empty: any.
	Set []byte
	// AnySet marks a write to the monitor of a transaction, which lies in no set: a right on any will do.
	AnySet bool
	// Named is the table's name if the client gave that, for the audit log and for forwarding when Table is not known.
	Named []byte
	// Heartbeat marks the read that keeps a session alive. To refuse it would delete the session's
	// records, so it is exempt from the caller's quota and from the table's throttle and denial.
	// Rights are checked as usual. The front must make sure that it reads nothing but a session.
	Heartbeat bool
	// Stage decides how throttles and quotas treat the request. The gate may raise it; see StageOf.
	Stage Stage
	// StageClaimed says that nothing but the client's word shows the Stage.
	StageClaimed bool
	// Describes marks a query that reads no record, for which the right to list the table will do too.
	Describes bool
	// Deadline, unless zero, is when the client stops waiting. A request that cannot be answered by
	// then is rejected as busy, unless it is a heartbeat or ends a transaction or a session.
	Deadline time.Time
	// Brief marks a query that costs no more than a get, and is run like one.
	Brief bool
	// Alone marks a get behind which nothing waits on its goroutine, so that it may poll a fast disk there.
	Alone bool
	// Followed marks a write of a batch that has a further write for the same shard, with which it can share an entry.
	Followed bool
	// Line, if set, is shared by writes that are entered one after the other and must be applied in that order.
	// It is not forwarded.
	Line *Line
	// Repeatable marks a query whose encoder and filter have no side effects, so that it can be run again.
	Repeatable bool
	// Wait makes a query that finds nothing wait briefly for the next write, and run again.
	Wait bool
	// Paged says that a range is continued at kv.Rows.Next, so that a page may be empty.
	Paged bool
	// Routed marks a request of a client that has no routes, and that may be shown kv.Rows.Next.
	Routed bool
}

// SlotIn returns the slot by which the request is routed within a partition. The client's hash is
// used only if it falls into that partition. Otherwise, as for scans, the first slot stands for the
// partition.
func (r *Request) SlotIn(partition key.Slots) uint16 {
	if s := key.SlotOf(r.Hash); r.Keyed && partition.Has(s) {
		return s
	}
	return uint16(partition.From)
}

// Caller is the front's side of a request. It is asked for one operation, by the kind of
// the request, and gets one answer.
//
// Every request gets exactly one call of Written, Found, Rows or Refuse, followed by End. These may
// come from a goroutine that other requests are waiting for, so they must not block.
type Caller interface {
	Connection

	// Write, Key and Query give the operation: a write, the stored key of a get, or a read
	// of several records of a partition with these slots. They alias the request. An error
	// refuses it.
	Write() (kv.Write, error)
	Key() ([]byte, error)
	Query(partition key.Slots) (kv.Query, error)

	// Written, Found and Rows send the answer; what they are given is valid during the
	// call only. now is the time by which the record was found alive, in seconds since
	// key.EpochUnix. Rows releases the rows.
	Written(kv.Outcome)
	Found(s kv.Status, r *kv.Record, now uint32)
	Rows(kv.Rows)
	// Refuse sends what kept the request from being carried out, see kv.Class.
	Refuse(error)
	// End is the last call. The Caller and its Pass may be used for another request.
	End()
}

// Retrying is a Caller that makes another attempt after some refusals. These are neither audited nor counted as
// failures. If it gives up after all, it calls Gate.RecordFailure.
type Retrying interface{ Retries(refusal error) bool }

// Connection is what the gate asks of whoever waits for the answer.
type Connection interface {
	// Peer returns the client's address, for logs and statistics.
	Peer() string
	// Overdrawn says that there was no memory for an answer, and that the peer has read
	// nothing since.
	Overdrawn() bool
	// Afford takes memory for an answer of so many bytes, or says that there is none.
	Afford(bytes int) bool
	// Queue runs a task that makes a large answer once those before it are read.
	Queue(task func())
}

// Elsewhere reports whether a request was not carried out, and another server may do so.
func Elsewhere(err error) bool {
	return errors.Is(err, kv.ErrNotLeader) || errors.Is(err, kv.ErrForeign) || errors.Is(err, kv.ErrUnknown)
}

// Line keeps writes in their order; see Request.Line.
type Line = throttle.Line
