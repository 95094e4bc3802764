package command

import "strconv"

// Kind says what an entry does. The numbers are on disk.
type Kind uint8

const (
	// KindWrites carries out operations on records, one or more.
	KindWrites Kind = 1
	// KindNoop writes nothing. It pushes the shard clock on, so that compactions of
	// an idle shard may drop what has expired.
	KindNoop Kind = 2
	// KindSplit hands a part of the shard's hashes to a new shard; the body is
	// that of Split.AppendTo. What the new shard begins with is the state below the
	// entry.
	KindSplit Kind = 3
	// KindSweep deletes records and changes expiries that the leader has decided on by
	// the table's rules; the body is that of Sweep.AppendTo.
	KindSweep Kind = 4
	// KindCompare writes nothing. Each replica digests what it holds below and with the
	// entry, so that all can be compared at one index. See DecodePiece for the body.
	KindCompare Kind = 5
	// KindClockBack sets the shard clock to the stamp of its entry, back too, once
	// all that had expired by the clock is deleted.
	KindClockBack Kind = 6
	// KindForget deletes the oldest of the changes kept for followers; the body is that of
	// Forget.AppendTo.
	KindForget Kind = 7
	// KindSent notes how far the changes have got that another cluster is sent; the body is
	// that of Sent.AppendTo.
	KindSent Kind = 8
	// KindLoad ingests the staged files of a bulk load, or gives it up; the body is that of Load.AppendTo.
	KindLoad Kind = 9
	// KindRestamp gives records a new time of their last write; the body is that of Restamp.AppendTo.
	KindRestamp Kind = 10
	// KindRewrite is a step of the work that a lazy write has deferred; the body is that of Rewrite.AppendTo.
	KindRewrite Kind = 11
	// KindGroup stores a consumer group; see Group.
	KindGroup Kind = 12
	// KindExpire reports expiries to the change feed; see Expire.
	KindExpire Kind = 13
	// KindForgetRules removes swept wipes and truncations; see ForgetRules.
	KindForgetRules Kind = 14
)

var kindNames = [...]string{
	KindWrites: "writes", KindNoop: "noop", KindSplit: "split", KindSweep: "sweep", KindCompare: "compare", KindClockBack: "clock_back",
	KindForget: "forget", KindSent: "sent", KindLoad: "load", KindRestamp: "restamp", KindRewrite: "rewrite", KindGroup: "group", KindExpire: "expire",
	KindForgetRules: "forget_rules",
}

// String is the name for logs.
func (k Kind) String() string {
	if k > 0 && int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "kind(" + strconv.Itoa(int(k)) + ")"
}
