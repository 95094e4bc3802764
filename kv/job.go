package kv

import "encoding/binary"

// JobStep makes an Operate part of a background job, which must change each record at most once
// although its writes may be sent again, even by several servers at a time. See
// docs/design/0025-background-jobs.md.
//
// The records are divided into JobLanes lanes. A shard remembers the last key that the job has
// changed in each lane, and refuses that key and all lower ones. A sender must therefore go through a
// lane in key order, and wait for the outcome of one write before it sends the next.
type JobStep struct {
	ID uint64
	// Until is the second, since key.EpochUnix, at which shards forget the job and refuse its writes.
	Until uint32
	// End, unless it is 0, is JobDone, JobAborted or JobFailed. The step then leaves the record alone,
	// and ends the job in the shard of its key.
	End uint8
}

// Result codes of a JobStep, which clients never see. The numbers are on disk.
//
// The first three say how the job has ended in the shard. Operated.Generation then holds the first
// partition behind the shard.
const (
	JobDone    uint8 = 240
	JobAborted uint8 = 241
	JobFailed  uint8 = 242
	JobPassed  uint8 = 243 // the job has been at this record before
)

const (
	// JobLanes is the number of lanes, and so of the writes that a job can have in flight.
	JobLanes = 128
	// JobSlots is the number of slots in a partition of a table of model bins.
	JobSlots = 16

	jobStepLen = 8 + 4 + 1
)

// JobLane returns the lane of a record, given its digest or its stored key.
func JobLane(key []byte) uint8 { return key[len(key)-1] % JobLanes }

// JobEnded reports whether a result code says that the job has ended.
func JobEnded(code uint8) bool { return code >= JobDone && code <= JobFailed }

func (s *JobStep) valid() bool { return s.End == 0 || JobEnded(s.End) }

// AppendTo appends the encoding: id u64, until u32, end u8.
func (s *JobStep) AppendTo(dst []byte) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, s.ID), s.Until), s.End)
}

// DecodeJobStep reads what AppendTo has written. It returns nil if b is anything else.
func DecodeJobStep(b []byte) *JobStep {
	f := fieldsOf(b)
	if s := f.jobStep(); len(b) == jobStepLen && s.valid() {
		return s
	}
	return nil
}

func (f *fields) jobStep() *JobStep { return &JobStep{ID: f.u64(), Until: f.u32(), End: f.Byte()} }
