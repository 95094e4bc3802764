// Package bins is the language of records that consist of named values, called bins,
// as Aerospike's clients know them: how such a record is stored, and what the
// operations of one request do to it.
//
// Everything here is a pure function of the stored record, the operations and Env.
// Replicas run it when they apply a log entry, so it gives the same bytes on every
// machine, ends soon and in little memory whatever the input is (see MaxBytes and
// budget.go), and never panics.
//
// Where to find what:
//
//	record.go, scalar.go      the stored form; operations on numbers, text and bytes
//	msgpack.go, order.go      values inside lists and maps: their encoding, their order,
//	check.go, arguments.go    what of that may be stored, and how requests are read
//	cdt.go, collection.go     operations on lists and maps: first they pick elements
//	pick.go, returns.go       (pick.go), then they return or remove these, or they
//	list.go, map.go           change them, in series.go without encoding a map each time
//	path.go, select.go        where inside a value an operation takes place
//	bits.go, hll.go           operations on bits, and on HyperLogLog sketches (sketch.go)
//	text.go, textchange.go    operations on text, and their patterns (pattern.go)
//	index.go, search.go       what of a record is indexed, and what a query finds (cells.go)
//	expr.go, compile.go       expressions, with their functions (functions.go) and their
//	filter.go                 use as filters and as operations
//	operands.go, subcodes.go  checks of expressions for fronts; details of failures
//
// Some terms are used throughout. A particle is the protocol's type tag of a value. The index of an
// element is its position in a list, or in key order in a map; its rank is its position in value
// order. "The original" is the Aerospike server, and "as recorded" refers to its answers in
// testdata/vectors.jsonl.gz. Failures are the result codes of codes.go rather than errors.
//
// Data has three representations: a value is the content of a bin in wire format, an element of a
// list or map is a []byte of MessagePack, and an operand is a value during the evaluation of an
// expression. The bytes behind them are shared and never modified.
package bins

import (
	"cmp"
	"slices"
)

// Op is one operation of a request, as the message has it.
type Op struct {
	Code     byte // see the Op… constants
	Particle byte // what Value is, see the Particle… constants
	Name     string
	Value    []byte
}

// Env is the metadata of a record and the present time. Only expressions read it. For a write all
// of it must come from the log entry and the stored record, never from the node.
type Env struct {
	NowMS uint64 // stamp of the log entry: Unix time in milliseconds

	UpdatedMS uint64 // when the record was last written, on the same clock
	ExpiresMS uint64 // its expiry as clients see it; 0 = never
	Set       string
	Digest    []byte
	Key       []byte // the user's key, its type first, if it is stored

	// Level0 selects the rules of release level 0, which differ from the original in some flags of
	// lists, in sketches, in the size of a record and in some result codes. Log entries that were
	// written under them must always apply as they did.
	Level0 bool
	// Level1 selects the rules of release level 1, under which an unordered list returns several results in
	// another order than the original. Level0 implies it.
	Level1 bool
	// Level12 selects the rules of release levels 2 to 12, which lack everything in release.Aerospike82. Level0 and
	// Level1 imply it.
	Level12 bool
	// Level13 selects the rules of release level 13, which lack everything in release.OriginalResults. The earlier
	// levels imply it.
	Level13 bool
	// Writes is set for a request that writes. Its reads then have a Result even if they have no value.
	Writes bool

	// MaxBytes, unless 0, replaces the constant of that name.
	MaxBytes int
	// Meter may be nil. Otherwise the results count only if it is not exceeded afterwards.
	Meter *Meter

	// checksConstants is set while a front checks a request. Apply does not pay for those checks.
	checksConstants bool
}

func (e *Env) maxBytes() int { return cmp.Or(e.MaxBytes, MaxBytes) }

// level12 reports whether the rules from before release.Aerospike82 apply.
func (e *Env) level12() bool { return e.Level12 || e.Level1 || e.Level0 }

// level13 reports whether the rules from before release.OriginalResults apply.
func (e *Env) level13() bool { return e.Level13 || e.level12() }

// Result is a value that an operation has returned. An operation without a value has no Result, except
// as Env.Writes says. Op lets a front fill the gaps if the client wants a result for every operation.
type Result struct {
	Op       int // the operation's place in the request
	Name     string
	Particle byte
	Value    []byte
}

const (
	// MaxBytes is the size of the largest record, as stored, unless its table allows more.
	MaxBytes = 1 << 20
	// LargestBytes is the most that a table can allow.
	LargestBytes = 8 << 20
	// headroom is how many times larger a record may be between two operations. It also bounds the
	// results of a request: a few bytes ask for a whole bin, any number of times.
	headroom = 4
)

// Apply carries out ops, in order, on a stored record; stored is nil if there is none.
//
// It returns the record afterwards (nil: no bins are left), a Result for each operation
// that has one (for a read of all bins, one for each of them), and the protocol's result
// code. Unless that is OK, nothing is to be changed, and next and results are nil. If
// there was no record and there is none afterwards, the code is NotFound.
//
// next and the results may alias stored and ops; none of these is written to.
func Apply(stored []byte, ops []Op, env Env) (next []byte, results []Result, code uint8) {
	next, results, status := ApplyWithStatus(stored, ops, env)
	return next, results, status.Code
}

// ApplyWithStatus is Apply, and also returns the subcode of a failure.
func ApplyWithStatus(stored []byte, ops []Op, env Env) (next []byte, results []Result, status Status) {
	r := run{scope: scope{env: env, left: maxWork}}
	return r.apply(stored, ops)
}

// Read is ApplyWithStatus for operations that only read. Like Filter.Decide, it also returns an error if the cause of
// a failure may lie in the operations rather than the record.
func Read(stored []byte, ops []Op, env Env) (results []Result, status Status, err error) {
	r := run{scope: scope{env: env, left: maxWork}}
	_, results, status = r.apply(stored, ops)
	if status.Code != OK {
		err = r.undecided()
	}
	return results, status, err
}

func (r *run) apply(stored []byte, ops []Op) (next []byte, results []Result, status Status) {
	defer r.env.Meter.addSpent(&r.left)
	if !r.rec.decode(stored) {
		return nil, nil, Status{Code: ServerError}
	}
	if code := r.all(ops, stored == nil); code != OK {
		return nil, nil, r.cause.of(code)
	}
	if !r.rec.changed {
		return stored, r.results, Status{}
	}
	next, status = r.rec.encode(&r.env)
	if status.Code != OK {
		return nil, nil, status
	}
	return next, r.results, Status{}
}

// run is one call of Apply.
type run struct {
	scope
	results []Result
	// returned is the size of results, see headroom.
	returned int
	series   series
}

const (
	// resultBytes is what a result counts beside its value.
	resultBytes = 64
	// maxResults is the most that the 16 bits of the protocol can count.
	maxResults = 1<<16 - 1
)

func (r *run) addResult(op int, name string, v value) {
	r.returned += resultBytes + len(v.data)
	r.results = append(r.results, Result{Op: op, Name: name, Particle: v.particle, Value: v.data})
}

// scope is what operations work on, and expressions are evaluated on.
type scope struct {
	rec  record
	env  Env
	left budget
	// cause is why the current operation has failed, if that has a subcode.
	cause Status
	// variables are those of the expression that is evaluated, and element is the one at
	// hand while that is done for each of a list or map.
	variables []operand
	element   element
	patterns  paidPatterns
}

// all executes ops in order and stops at the first failure. absent says that the record does not
// exist, in which case a touch fails even if an earlier operation would have created it.
func (r *run) all(ops []Op, absent bool) uint8 {
	if absent && slices.ContainsFunc(ops, func(op Op) bool { return op.Code == OpTouch }) {
		return NotFound
	}
	for i := range ops {
		follows := i > 0 && ops[i-1].Code == OpCDTModify && ops[i-1].Name == ops[i].Name
		if code := r.one(i, &ops[i], follows); code != OK {
			return code
		}
		if r.returned >= headroom*r.env.maxBytes() || len(r.results) > maxResults {
			return TooBig
		}
	}
	r.endSeries()
	if absent && r.rec.empty() {
		return NotFound
	}
	return OK
}

// one executes the operation at position i. It checks the budget afterwards, which also catches
// overspending by helpers that charge work without looking at the result of spend. See execute for follows.
func (r *run) one(i int, op *Op, follows bool) uint8 {
	switch {
	case int(op.Code) >= len(operations) || operations[op.Code] == nil:
		return Parameter
	case len(op.Name) > maxName:
		return BinName
	case op.Code == OpRead && op.Name == "":
		r.endSeries()
		r.readAll(i)
		return OK
	}
	v, code := r.execute(op, follows)
	if code != OK {
		return code
	}
	r.cause = Status{} // a flag may have excused a failure
	if v.particle != ParticleNone || r.hasEmptyResult(op) {
		r.addResult(i, op.Name, v)
	}
	switch {
	case !r.left.spend(1 + len(op.Value)):
		return Parameter
	case r.rec.live > headroom*r.env.maxBytes():
		return TooBig
	}
	return OK
}

// hasEmptyResult reports whether an operation that has returned no value keeps its place among the results. Clients
// identify the results of a bin by their positions.
func (r *run) hasEmptyResult(op *Op) bool {
	if !r.env.Writes || r.env.level12() {
		return false
	}
	switch op.Code {
	case OpExpRead:
		return true
	case OpCDTRead, OpBitsRead, OpHLLRead, OpTextRead:
		return r.rec.get(op.Name).particle != ParticleNone
	}
	return false
}

// operation carries out one Op. A value of ParticleNone is no result.
type operation func(r *run, op *Op) (value, uint8)

// operations has them by the code of an Op.
var operations [OpToText + 1]operation

func init() { // not a literal, since operations inside expressions lead back here
	operations = [...]operation{
		OpRead:       (*run).read,
		OpWrite:      (*run).write,
		OpCDTRead:    onBin(callCDT, false),
		OpCDTModify:  onBin(callCDT, true),
		OpAdd:        (*run).add,
		OpExpRead:    (*run).expRead,
		OpExpWrite:   (*run).expWrite,
		OpAppend:     (*run).join,
		OpPrepend:    (*run).join,
		OpTouch:      (*run).touch,
		OpBitsRead:   onBin(callBits, false),
		OpBitsModify: onBin(callBits, true),
		OpDeleteAll:  (*run).deleteAll,
		OpHLLRead:    onBin(callHLL, false),
		OpHLLModify:  onBin(callHLL, true),
		OpTextRead:   onBin(callText, false),
		OpTextModify: onBin(callText, true),
		OpToText:     (*run).toText,
	}
}

// caller is the entry point of a family of operations: lists and maps, bits, sketches or text. It
// applies an encoded request (see path.go) to v, and changes says whether that is a write. It does
// not touch the record, so bin operations and expressions can share it.
type caller func(s *scope, v value, request []byte, changes bool) (after, result value, code uint8)

// onBin turns a caller into an operation on the bin that the Op names. If a modification finds no
// bin and creates none, the record does not count as changed.
func onBin(call caller, changes bool) operation {
	return func(r *run, op *Op) (value, uint8) {
		after, result, code := call(&r.scope, r.rec.get(op.Name), op.Value, changes)
		if code != OK {
			return value{}, code
		}
		if changes && after.particle != ParticleNone {
			r.rec.set(op.Name, after)
		}
		return result, OK
	}
}
