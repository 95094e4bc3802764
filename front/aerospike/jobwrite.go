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
	// jobStep is the maximum number of records that a job writes concurrently. The limit keeps a job from
	// delaying clients' requests.
	jobStep = kv.JobLanes
	// jobPage is the number of records that are distributed among the lanes (see kv.JobLanes) at a time. It is
	// large enough to keep the lanes roughly balanced.
	jobPage = 32 * jobStep
	// busyRetryTimeout is how long a job keeps retrying a request that fails with a temporary error.
	busyRetryTimeout = time.Minute
	// maxFound is the maximum number of records that a job's index query may match. The job sorts them in
	// memory, and this limit corresponds to about 200 MB.
	maxFound = 5_000_000
	// resultAt is the offset of the result code in a message.
	resultAt = 5
)

// target identifies a record that a job will write.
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

// writeAll applies the job, in key order, to the records for which this node is responsible. If the scan is
// interrupted, for example by a leader change, it resumes after the last completed page.
func (j *job) writeAll() error {
	j.worker.interpreters = new(udf.Pool)
	defer j.worker.interpreters.Close()
	for j.progress = time.Now(); ; time.Sleep(lookAgain) {
		err := j.hindrance()
		if err == nil {
			err = j.readAndWrite()
		}
		var code queryError
		if !errors.As(err, &code) || !j.shouldRetryQuery(uint8(code)) {
			return err
		}
	}
}

// shouldRetryQuery reports whether the job's query should be retried after failing with code. Index errors are
// retried as long as this node has the index, because a leader that has just started may not have loaded it
// yet, or a shard may still be building it.
func (j *job) shouldRetryQuery(code uint8) bool {
	until := j.progress.Add(busyRetryTimeout)
	if code == aerospike.NoIndex || code == aerospike.IndexNotReady {
		_, here := j.search()
		return here == aerospike.OK && time.Now().Before(until)
	}
	return j.repeats(code, true, until)
}

// readAndWrite makes one attempt to read and update the records after j.last.
func (j *job) readAndWrite() error {
	selection := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1NoBins}
	// the rate limit applies to the writes instead
	selection.Fields, _ = j.request.Fields.Without(aerospike.FieldRecordsPerSec)
	partitions := j.partitionsLeft()
	if j.request.Fields.Get(aerospike.FieldIndexRange) == nil {
		return j.worker.walk(&selection, partitions, func(records []aerospike.Message) error {
			return j.take(appendTargets(nil, records), nil)
		})
	}
	// Collect and sort all matches before writing. An index does not return records in key order, and may
	// return a record again after the job has changed it.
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

// partitionsLeft returns the partitions that this node still has to process for the job, starting with the
// partition that contains j.last.
func (j *job) partitionsLeft() []byte {
	left := slices.Clone(j.plan.slotsOf(j.owner()))
	for i := range left {
		if j.last != nil {
			left[i].From = max(left[i].From, slotsOf(aerospike.PartitionOf(j.last[key.SlotLen:])).From)
		}
	}
	return partitionsIn(left)
}

// take applies the job to the target records, which must be in key order. A record may have changed since it was
// read, so each write evaluates the filter again. If the search argument is not nil, the index condition is also
// checked again.
func (j *job) take(targets []target, search *bins.Search) error {
	targets = slices.DeleteFunc(targets, func(t target) bool { return bytes.Compare(t.stored[:], j.last) <= 0 })
	size := min(jobStep, 1+maxCallBytes/len(j.request.Fields)) // each command holds a copy of the arguments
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

// rounds splits the target records into groups. kv.JobLane assigns each record to a bucket, called a lane, based
// on the record's digest. A group contains at most one record from each lane. Records in the same lane keep
// their order across the groups.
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

// writeStep writes a group of records, each in a different lane (see kv.JobLane), and sleeps as needed to
// respect the client's rate limit. The job fails if a write was not applied or has an unknown outcome. It cannot
// continue, because a later write in the same lane would make the missing write undetectable.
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
		commands = j.write(commands, began.Add(busyRetryTimeout))
		if len(commands) == 0 {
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

// stillFound rereads the given records, and returns those that still match the index query. The check is needed
// because a record can change in the possibly long time between the query and the write.
func (j *job) stillFound(step []target, search *bins.Search) (found []target, err error) {
	for until := time.Now().Add(busyRetryTimeout); ; time.Sleep(lookAgain) {
		if err := j.hindrance(); err != nil {
			return nil, err
		}
		reads := make([]*command, len(step))
		for i := range step {
			m := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1GetAll}
			reads[i] = j.parse(j.worker, m, step[i].digest(), []byte(step[i].set.Value()), nil)
		}
		j.worker.run(reads, time.Now(), route.RetryTimeout)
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

// storedBins converts the reply to a get into the stored encoding of the record's bins.
func storedBins(answer []byte) []byte {
	m, _, _ := aerospike.ParseMessage(answer) // cannot fail: this server encoded the reply
	var writes []bins.Op
	for op, rest, ok := kv.CutOp(m.Ops); ok; op, rest, ok = kv.CutOp(rest) {
		op.Code = bins.OpWrite
		writes = append(writes, op)
	}
	// cannot fail: these bins were already stored once
	stored, _, _ := bins.Apply(nil, writes, bins.Env{MaxBytes: bins.LargestBytes})
	return stored
}

// write executes commands and counts their results. It returns the commands that must be retried.
func (j *job) write(commands []*command, until time.Time) (again []*command) {
	defer j.worker.settle()
	j.worker.run(commands, time.Now(), route.RetryTimeout)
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

// repeats reports whether a command that returned code should be retried. After a timeout, only idempotent
// commands are retried. A resumable job waits indefinitely for a leader.
func (j *job) repeats(code uint8, idempotent bool, until time.Time) bool {
	switch code {
	case aerospike.Timeout:
		return idempotent && (j.step != nil || time.Now().Before(until))
	case aerospike.Unavailable:
		return j.step != nil || time.Now().Before(until)
	case aerospike.Overload, aerospike.QuotaExceeded: // a limit slows a job down but never fails it
		return true
	case aerospike.KeyBusy, txn.Blocked:
		return time.Now().Before(until)
	}
	return false
}

// count updates the job's counters with the final result of a write.
func (j *job) count(code uint8) {
	switch code {
	case aerospike.OK:
		j.succeeded.Add(1)
	case kv.JobPassed: // already written, by an attempt whose reply was lost or before the job was resumed
		j.succeeded.Add(1)
		j.passed++
	case kv.JobDone, kv.JobAborted, kv.JobFailed:
		j.ended = code
	case aerospike.NotFound, row.FilteredOut: // deleted or changed since the query read it
	case aerospike.Overload, aerospike.QuotaExceeded, aerospike.KeyBusy, aerospike.Unavailable, txn.Blocked,
		aerospike.Timeout, aerospike.ServerError, aerospike.OutOfSpace, aerospike.Forbidden, aerospike.RoleViolation:
		j.missed.Add(1)
	default:
		j.failed.Add(1)
	}
}
