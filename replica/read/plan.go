package read

import "github.com/arionkv/arion/kv"

// A plan describes a multi-record read, and is the only input to the loop in walk.go. Ranges, selects and
// finds are all translated into a plan.
type plan struct {
	source  source
	reverse bool

	// A live record is returned if it passes the following tests, in order. Each test may be nil.
	keeps func(stored []byte) bool
	shows func(stored []byte, r *kv.Record) bool // see View
	// The matches function must have no side effects, because it may run ahead of the loop and on several
	// goroutines.
	matches func(stored, value []byte, expire uint32) bool
	// accepts may modify the record to produce the value that is returned.
	accepts func(c *candidate, r *kv.Record) (bool, error)
	// passes is the number of times that the tests and the reducer scan each value.
	passes int
	// selectsEntry, if set, replaces all other tests. It decides on an index entry whether or not its record is live.
	selectsEntry func(c *candidate) (bool, error)
	// compiler, if set, can speed up the matches function and the reducer without changing their results.
	compiler interface{ Compile() }

	// want specifies the format of the returned records, and the limits on how much is returned.
	want kv.Want
	// keyFrom is the offset in a position at which the returned key starts.
	keyFrom int
	// rising makes a reverse walk return its records in ascending key order.
	rising bool
	// reducer, if set, receives the records instead of the reply.
	reducer reducer
	// expected, if not 0, is the number of records after which the reducer will probably be full.
	expected int

	limits
}

// A reducer aggregates records into a smaller result.
type reducer interface {
	Add(stored []byte, r *kv.Record)
	Full() bool
}

// limits determines when a page ends, in addition to plan.want and View.Time, and at which positions it may
// end. For the numeric fields, 0 means no limit.
type limits struct {
	maxExamined int // see kv.Range
	maxCost     int // see kv.Work
	maxRead     int // see View
	strictBytes int // a size limit that even the last record must not exceed

	continues continuation
	// conceals is set if the caller receives the page's end position, which must then not reveal the key of a
	// record that plan.shows hides.
	conceals bool
	// once is set if the encoder or a test has side effects, so that the read cannot be restarted from disk.
	once bool
}

// A continuation is the way in which a caller resumes after a page.
type continuation uint8

const (
	// byPosition resumes at kv.Rows.Next, so a page may end anywhere, and may be empty.
	byPosition continuation = iota
	// byLastRecord resumes after the last returned record, like a Pegasus multi-get, so a page must contain at
	// least one record.
	byLastRecord
	// bySlot keeps only the slot of kv.Rows.Next, like a Redis cursor, so a page must end at a slot boundary.
	bySlot
)

// filters reports whether the plan may omit live records.
func (p *plan) filters() bool {
	return p.keeps != nil || p.shows != nil || p.matches != nil || p.accepts != nil
}

// needs returns how much of each record the plan must read.
func (p *plan) needs() needs {
	switch {
	case p.want.As != nil && !p.want.NoValues, p.passes > 0, p.accepts != nil, p.reducer != nil:
		return needsValues
	case p.want.As == nil && !p.filters() && p.want.MaxRows <= 0 && p.maxExamined <= 0 && len(p.want.HashKey) > 0:
		return needsCount
	}
	return needsKeys
}

// A source supplies the rows of a walk in order. The rows are records, the first records of hash keys, or
// index entries.
type source interface {
	// fetch appends candidates to batch, which must be empty. rows and size are approximate limits on their number
	// and total bytes. fetch appends nothing only at the end of the source, or if a consumer has processed all the
	// rows. The candidates are valid until the next call.
	fetch(batch []candidate, rows, size int) ([]candidate, error)
	close()
}

// A candidate is a record or index entry that the loop has not examined yet.
type candidate struct {
	position []byte
	stored   []byte // the record's stored key
	row      []byte // the record's header and value, if state is fetched or matched
	entry    []byte // the position in the index, if position has ranks in it; see rankedEntries
	shard    *shard
	skip     uint16 // number of leading bytes of position that are ignored for ordering
	state    candidateState
	tied     bool // it has the same rank as the previous candidate, so a page cannot end between them
}

// rank returns the part of the position that determines the walk's order and where it resumes.
func (c *candidate) rank() []byte { return c.position[c.skip:] }

type candidateState uint8

const (
	fetched   candidateState = iota
	matched                  // fetched, and known to pass plan.matches
	rejected                 // known to be missing or dead, or to fail a test
	unfetched                // an index entry whose record must still be looked up
	decided                  // an index entry whose record is known to be live and to pass
	ignored                  // an index entry that is irrelevant to the read, and does not count as examined
)
