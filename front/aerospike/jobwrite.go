package aerospike

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
	"unique"

	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

const (
	// jobStep is how many records a job writes to at once, so that clients do not wait behind it.
	jobStep = kv.JobLanes
	// jobPage is how many records are divided into lanes at a time. It keeps the lanes about even.
	jobPage = 32 * jobStep
	// busyPatience is how long a job repeats what was refused for the moment.
	busyPatience = time.Minute
	// maxFound bounds the records of an index query, which a job has to sort, to some 200 MB.
	maxFound = 5_000_000
	// resultAt is where a message has its result.
	resultAt = 5
)

// target is a record that a job is to write.
type target struct {
	stored [key.SlotLen + aerospike.DigestLen]byte
	set    unique.Handle[string]
}

func (t *target) digest() []byte { return t.stored[key.SlotLen:] }

func appendTargets(dst []target, records []aerospike.Message) []target {
	for i := range records {
		t := target{set: unique.Make(string(records[i].Fields.Get(aerospike.FieldSet)))}
		appendStored(t.stored[:0], records[i].Fields.Get(aerospike.FieldDigest))
		dst = append(dst, t)
	}
	return dst
}

// writeAll writes to the records of the share, in key order. If reading them breaks off, as it may
// when a leader changes, it goes on behind the last page.
func (j *job) writeAll() error {
	j.worker.interpreters = new(udf.Pool)
	defer j.worker.interpreters.Close()
	for j.progress = time.Now(); ; time.Sleep(lookAgain) {
		err := j.hindrance()
		if err == nil {
			err = j.readAndWrite()
		}
		var code queryError
		if !errors.As(err, &code) || !j.readsAgain(uint8(code)) {
			return err
		}
	}
}

// readsAgain reports whether a query that has ended with that result is repeated. An index that this node
// has may be unknown to a leader that has just started, or not yet built in a shard.
func (j *job) readsAgain(code uint8) bool {
	until := j.progress.Add(busyPatience)
	if code == aerospike.NoIndex || code == aerospike.IndexNotReady {
		_, here := j.search()
		return here == aerospike.OK && time.Now().Before(until)
	}
	return j.repeats(code, true, until)
}

// readAndWrite makes one attempt at the records behind j.last.
func (j *job) readAndWrite() error {
	selection := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins}
	selection.Fields, _ = j.request.Fields.Without(aerospike.FieldRecordsPerSec) // the writes are paced instead
	partitions := j.partitionsLeft()
	if j.request.Fields.Get(aerospike.FieldIndexRange) == nil {
		return j.worker.walk(&selection, partitions, func(records []aerospike.Message) error {
			return j.take(appendTargets(nil, records), nil)
		})
	}
	// An index has another order, and can lead to a record again after the job has changed it.
	var found []target
	err := j.worker.walk(&selection, partitions, func(records []aerospike.Message) error {
		if found = appendTargets(found, records); len(found) > maxFound {
			return fmt.Errorf("the index query matches more than %d records on one node; use a scan with a filter instead",
				maxFound)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		return err
	}
	search, code := j.search()
	if code != aerospike.OK {
		return queryError(code)
	}
	slices.SortFunc(found, func(a, b target) int { return bytes.Compare(a.stored[:], b.stored[:]) })
	return j.take(slices.CompactFunc(found, func(a, b target) bool { return a.stored == b.stored }), search)
}

// partitionsLeft lists the partitions of the share from that of j.last on.
func (j *job) partitionsLeft() []byte {
	left := slices.Clone(j.plan.slotsOf(j.owner()))
	for i := range left {
		if j.last != nil {
			left[i].From = max(left[i].From, slotsOf(aerospike.PartitionOf(j.last[key.SlotLen:])).From)
		}
	}
	return partitionsIn(left)
}

// take writes to records that are in key order. Each write evaluates the filter again, since the
// record may have changed after it was read. search, unless nil, is checked again as well.
func (j *job) take(targets []target, search *bins.Search) error {
	targets = slices.DeleteFunc(targets, func(t target) bool { return bytes.Compare(t.stored[:], j.last) <= 0 })
	size := min(jobStep, 1+maxCallBytes/len(j.request.Fields)) // each command has a copy of the arguments
	size = min(size, int(cmp.Or(j.rate, jobStep)))
	for page := range slices.Chunk(targets, jobPage) {
		for _, round := range rounds(page) {
			for step := range slices.Chunk(round, size) {
				if err := j.writeStep(step, search); err != nil {
					return err
				}
			}
		}
		j.last, j.progress = bytes.Clone(page[len(page)-1].stored[:]), time.Now()
	}
	return nil
}

// rounds groups records so that no group has two of one lane, and each lane keeps its order.
func rounds(targets []target) (all [][]target) {
	var taken [kv.JobLanes]int
	for _, t := range targets {
		lane := kv.JobLane(t.stored[:])
		round := taken[lane]
		if round == len(all) {
			all = append(all, nil)
		}
		all[round], taken[lane] = append(all[round], t), round+1
	}
	return all
}

// writeStep writes to records of different lanes, and keeps to the rate that the client has asked
// for. A missed write ends the job: after a later one in its lane, nobody could tell that it is missing.
func (j *job) writeStep(step []target, search *bins.Search) (err error) {
	began, passed := time.Now(), j.passed
	if search != nil {
		if step, err = j.stillFound(step, search); err != nil {
			return err
		}
	}
	commands := make([]*command, len(step))
	for i := range step {
		commands[i] = j.command(step[i].digest(), []byte(step[i].set.Value()))
	}
	for ; ; time.Sleep(lookAgain) {
		if err := j.hindrance(); err != nil {
			return err
		}
		if commands = j.write(commands, began.Add(busyPatience)); len(commands) == 0 {
			break
		}
	}
	switch missed := j.missed.Load(); {
	case j.ended != 0:
		return errEndedElsewhere
	case missed > 0:
		return fmt.Errorf("%d writes were not applied or have an unknown outcome", missed)
	}
	if j.rate > 0 {
		time.Sleep(time.Duration(len(step)-(j.passed-passed))*time.Second/time.Duration(j.rate) - time.Since(began))
	}
	return nil
}

// stillFound reads records again, and returns those that the index query would still find. Much time
// can pass between that query and the write.
func (j *job) stillFound(step []target, search *bins.Search) (found []target, err error) {
	for until := time.Now().Add(busyPatience); ; time.Sleep(lookAgain) {
		if err := j.hindrance(); err != nil {
			return nil, err
		}
		reads := make([]*command, len(step))
		for i := range step {
			m := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1GetAll}
			reads[i] = j.parse(j.worker, m, step[i].digest(), []byte(step[i].set.Value()), nil)
		}
		j.worker.run(reads, time.Now(), route.Patience)
		var again []target
		for i, c := range reads {
			switch code := c.result(); {
			case code == aerospike.OK && search.Finds(storedBins(c.answer)):
				found = append(found, step[i])
			case code == aerospike.OK, code == aerospike.NotFound:
			case j.repeats(code, true, until):
				again = append(again, step[i])
			default:
				err = fmt.Errorf("failed to read a record: result code %d", code)
			}
			j.worker.front.release(c)
		}
		j.worker.settle()
		if step = again; len(step) == 0 || err != nil {
			return found, err
		}
	}
}

// storedBins converts the answer to a get back to the stored form of the bins.
func storedBins(answer []byte) []byte {
	m, _, _ := aerospike.ParseMessage(answer) // it is this server's own
	var writes []bins.Op
	for op, rest, ok := kv.CutOp(m.Ops); ok; op, rest, ok = kv.CutOp(rest) {
		op.Code = bins.OpWrite
		writes = append(writes, op)
	}
	stored, _, _ := bins.Apply(nil, writes, bins.Env{MaxBytes: bins.LargestBytes}) // they have been stored before
	return stored
}

// write carries commands out, counts them, and returns those that are to be tried again.
func (j *job) write(commands []*command, until time.Time) (again []*command) {
	defer j.worker.settle()
	j.worker.run(commands, time.Now(), route.Patience)
	for _, c := range commands {
		if j.repeats(c.result(), j.step != nil, until) {
			c.answer, again = c.answer[:0], append(again, c)
			continue
		}
		j.count(c.result())
		j.worker.front.release(c)
	}
	return again
}

// repeats reports whether a command with that result is tried again. After a timeout only one that is
// idempotent can be. A job that can be resumed waits for a leader for as long as it takes.
func (j *job) repeats(code uint8, idempotent bool, until time.Time) bool {
	switch code {
	case aerospike.Timeout:
		return idempotent && (j.step != nil || time.Now().Before(until))
	case aerospike.Unavailable:
		return j.step != nil || time.Now().Before(until)
	case aerospike.Overload, aerospike.QuotaExceeded: // a limit only slows a job
		return true
	case aerospike.KeyBusy, txn.Blocked:
		return time.Now().Before(until)
	}
	return false
}

// count takes note of the final result of a write.
func (j *job) count(code uint8) {
	switch code {
	case aerospike.OK:
		j.succeeded.Add(1)
	case kv.JobPassed: // by an attempt whose answer was lost, or before the job was resumed
		j.succeeded.Add(1)
		j.passed++
	case kv.JobDone, kv.JobAborted, kv.JobFailed:
		j.ended = code
	case aerospike.NotFound, row.FilteredOut: // since the query saw it
	case aerospike.Overload, aerospike.QuotaExceeded, aerospike.KeyBusy, aerospike.Unavailable, txn.Blocked,
		aerospike.Timeout, aerospike.ServerError, aerospike.OutOfSpace, aerospike.Forbidden, aerospike.RoleViolation:
		j.missed.Add(1)
	default:
		j.failed.Add(1)
	}
}
