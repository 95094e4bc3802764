package apply

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/engine"
)

// jobEndRow is the lane value in the key of the row that stores a job's final status.
const jobEndRow = 0xff

// jobKey returns the key of a row that stores the progress of a background job:
//
//	engine.TxnPrefix │ 'j' │ job u64 │ lane u8
//
// The key is too short to end with a record's stored key, so the row belongs to no slot. Compactions therefore
// remove the row only when it expires. After a split, both shards keep the row and continue from the same
// progress.
func jobKey(id uint64, lane byte) []byte {
	return append(binary.BigEndian.AppendUint64(slices.Concat(engine.TxnPrefix, []byte{'j'}), id), lane)
}

// jobStep applies a write from a background job, unless the job has ended or has already processed the
// record.
func (o *op) jobStep(w *kv.Operate, out *kv.Outcome) error {
	switch end, err := o.jobEnd(w.Job); {
	case err != nil:
		return err
	case end != 0:
		out.Operated = &kv.Operated{Code: end, Generation: uint16((o.state.Slots.To + kv.JobSlots - 1) / kv.JobSlots)}
		return nil
	}
	lane := jobKey(w.Job.ID, kv.JobLane(w.Key))
	last, _, err := o.lookup(lane)
	if err != nil {
		return err
	}
	if bytes.Compare(w.Key, last.value) <= 0 {
		out.Operated = &kv.Operated{Code: kv.JobPassed}
		return nil
	}
	if err := o.operateOnRecord(w, out); err != nil {
		return err
	}
	if out.Operated.Code == bins.OK {
		o.putRow(lane, w.Key, o.header(w.Job.Until))
	}
	return nil
}

// jobEnd returns the final status of a background job in this shard, or 0 if the job is still running. If the
// step s ends the job and no final status is stored yet, jobEnd stores the status from s.
func (o *op) jobEnd(s *kv.JobStep) (uint8, error) {
	if o.nowSec >= s.Until { // the job's progress rows have expired, so a write could be applied twice
		return kv.JobFailed, nil
	}
	k := jobKey(s.ID, jobEndRow)
	rec, ended, err := o.lookup(k)
	switch {
	case err != nil:
		return 0, err
	case ended && (len(rec.value) != 1 || !kv.JobEnded(rec.value[0])):
		return 0, corrupt("job", k, errors.New("unknown outcome"))
	case ended:
		return rec.value[0], nil
	case s.End != 0:
		for lane := range byte(kv.JobLanes) {
			o.deleteRow(jobKey(s.ID, lane))
		}
		o.putRow(k, []byte{s.End}, o.header(s.Until))
	}
	return s.End, nil
}
