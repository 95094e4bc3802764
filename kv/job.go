package kv

import "encoding/binary"

// JobStep marks an Operate as part of a background job. A job must change each record at most once, even
// though its writes may be resent, possibly by several servers at the same time. See
// docs/design/0025-background-jobs.md.
//
// Records are divided into JobLanes lanes. For each lane, a shard stores the last key that the job changed,
// and rejects writes to that key and all lower keys. A sender must therefore process each lane in key order,
// and wait for the outcome of one write before it sends the next.
type JobStep struct {
	ID uint64
	// Until is the time, in seconds since key.EpochUnix, at which shards discard the job's state and start to
	// reject its writes.
	Until uint32
	// End is 0, JobDone, JobAborted or JobFailed. If it is not 0, the step does not change the record, but ends
	// the job in the shard that holds the record's key.
	End uint8
}

// Result codes of a JobStep. Clients never see them. The values are stored on disk and must not change.
//
// JobDone, JobAborted and JobFailed report how the job ended in the shard. With these codes, Operated.Generation
// holds the number of the first partition that follows the shard's partitions.
const (
	JobDone    uint8 = 240
	JobAborted uint8 = 241
	JobFailed  uint8 = 242
	JobPassed  uint8 = 243 // the job has already processed this record
)

const (
	// JobLanes is the number of lanes, which is also the maximum number of writes that a job can have in
	// flight.
	JobLanes = 128
	// JobSlots is the number of slots per partition in a table of the bins model.
	JobSlots = 16

	jobStepLen = 8 + 4 + 1
)

// JobLane returns the lane of a record, given its digest or its stored key.
func JobLane(key []byte) uint8 { return key[len(key)-1] % JobLanes }

// JobEnded reports whether a result code means that the job has ended.
func JobEnded(code uint8) bool { return code >= JobDone && code <= JobFailed }

func (s *JobStep) valid() bool { return s.End == 0 || JobEnded(s.End) }

// AppendTo appends the encoding: id u64, until u32, end u8.
func (s *JobStep) AppendTo(dst []byte) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, s.ID), s.Until), s.End)
}

// DecodeJobStep decodes the output of AppendTo. It returns nil if b is not a valid encoding.
func DecodeJobStep(b []byte) *JobStep {
	f := fieldsOf(b)
	if s := f.jobStep(); len(b) == jobStepLen && s.valid() {
		return s
	}
	return nil
}

func (f *fields) jobStep() *JobStep { return &JobStep{ID: f.u64(), Until: f.u32(), End: f.Byte()} }
