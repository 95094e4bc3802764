package read

import "github.com/arionkv/arion/kv"

// plan is the only input of the loop in walk.go. Ranges, selects and finds translate to it.
type plan struct {
	source  source
	reverse bool

	// A live record is taken if it passes these tests, in this order. Each may be nil.
	keeps func(stored []byte) bool
	shows func(stored []byte, r *kv.Record) bool // see View
	// matches has no side effects, so it may run ahead of the loop and on several goroutines.
	matches func(stored, value []byte) bool
	// accepts may change the record into what is returned.
	accepts func(c *candidate, r *kv.Record) (bool, error)
	// passes is how often those tests and the reducer go through a value.
	passes int
	// compiler, if set, can make matches and the reducer faster, without changing their results.
	compiler interface{ Compile() }

	// want has the form of the records, and the limits on what is returned.
	want kv.Want
	// keyFrom is where the part of a position begins that is returned.
	keyFrom int
	// rising returns the records of a reverse walk in the order of their keys.
	rising bool
	// reducer, if set, takes the records in place of the reply.
	reducer reducer

	limits
}

// reducer folds records into something smaller.
type reducer interface {
	Add(stored []byte, r *kv.Record)
	Full() bool
}

// limits say when a page ends, besides plan.want and View.Time, and where it may. 0 is no limit.
type limits struct {
	maxExamined int // see kv.Range
	maxCost     int // see kv.Work
	maxRead     int // see View
	strictBytes int // which not even the last record may exceed

	continues continuation
	// conceals says that the caller learns where the page ends, which must not reveal a record that shows hides.
	conceals bool
	// once says that the encoder or a test has side effects, so that the read cannot begin again on the disk.
	once bool
}

// continuation is how a caller goes on behind a page.
type continuation uint8

const (
	// byPosition goes on at kv.Rows.Next, so a page may end anywhere and be empty.
	byPosition continuation = iota
	// byLastRecord goes on behind the last record, as a multi-get of Pegasus does, so a page must have one.
	byLastRecord
	// bySlot keeps only the slot of kv.Rows.Next, as a cursor of Redis does, so a page ends between two slots.
	bySlot
)

// filters reports whether live records may be left out.
func (p *plan) filters() bool {
	return p.keeps != nil || p.shows != nil || p.matches != nil || p.accepts != nil
}

// needs returns how much of each record the plan has to see.
func (p *plan) needs() needs {
	switch {
	case p.want.As != nil && !p.want.NoValues, p.passes > 0, p.accepts != nil, p.reducer != nil:
		return needsValues
	case p.want.As == nil && !p.filters() && p.want.MaxRows <= 0 && p.maxExamined <= 0 && len(p.want.HashKey) > 0:
		return needsCount
	}
	return needsKeys
}

// source delivers the rows of a walk in its order: records, the first records of hash keys, or index entries.
type source interface {
	// fetch appends about so many rows and bytes to the empty batch, and none only at the end or if a consumer has
	// had them all. They are valid until the next call.
	fetch(batch []candidate, rows, size int) ([]candidate, error)
	close()
}

// candidate is a record or an index entry that the loop has yet to examine.
type candidate struct {
	position []byte
	stored   []byte // the key of the record
	row      []byte // its header and value, if the state is fetched or matched
	shard    *shard
	skip     uint16 // the bytes of the position that the order ignores
	state    candidateState
	tied     bool // it has the rank of the candidate before it, so a page cannot end between the two
}

// rank returns the part of the position by which the walk is ordered and continued.
func (c *candidate) rank() []byte { return c.position[c.skip:] }

type candidateState uint8

const (
	fetched   candidateState = iota
	matched                  // fetched, and known to pass plan.matches
	rejected                 // known to be absent, dead, or not to pass
	unfetched                // an entry whose record must be looked up
	decided                  // an entry that stands for a live record which passes
	ignored                  // an entry that the read is not about, and that does not count as examined
)
