package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// ofJob adds 1 to a record. The last byte of its name chooses the lane.
func ofJob(id uint64, name string, end uint8) *kv.Operate {
	return &kv.Operate{Key: []byte("\x00\x10" + name), Ops: []byte(addOne + readBin), Job: &kv.JobStep{ID: id, Until: now + 100, End: end}}
}

func TestJobChangesARecordOnce(t *testing.T) {
	r := newReplica(t)
	outs := r.at(now, ofJob(1, "b0", 0), ofJob(1, "b0", 0))
	r.counted(t, outs[0], 1, 1)
	require.Equal(t, kv.JobPassed, outs[1].Operated.Code, "within one entry")
	r.counted(t, r.do(ofJob(1, "c0", 0)), 1, 1)
	require.Equal(t, kv.JobPassed, r.do(ofJob(1, "b0", 0)).Operated.Code, "a late copy")
	r.counted(t, r.do(ofJob(1, "a1", 0)), 1, 1) // another lane
	r.counted(t, r.do(ofJob(2, "b0", 0)), 2, 2) // another job

	refused := ofJob(1, "d0", 0)
	refused.Mode = kv.MustExist
	require.NotZero(t, r.do(refused).Operated.Code)
	r.counted(t, r.do(ofJob(1, "d0", 0)), 1, 1)

	require.Equal(t, kv.JobFailed, r.at(now+100, ofJob(1, "b0", 0))[0].Operated.Code, "the progress has expired")
}

func TestFirstEndOfAJobCounts(t *testing.T) {
	r := newReplica(t)
	r.do(ofJob(1, "a0", 0))
	for _, end := range []uint8{kv.JobAborted, kv.JobDone, 0} {
		require.Equal(t, &kv.Operated{Code: kv.JobAborted, Generation: key.SlotCount / kv.JobSlots}, r.do(ofJob(1, "b0", end)).Operated)
	}
	r.counted(t, r.do(ofJob(2, "b0", 0)), 1, 1)
	_, kept, err := r.engine.Get(jobKey(1, '0'), nil)
	require.NoError(t, err)
	require.False(t, kept, "the lanes go at the end")
}

func TestProgressOfAJobSurvivesASplit(t *testing.T) {
	for _, owned := range []key.Slots{{To: 16}, {From: key.SlotCount - 16, To: key.SlotCount}} {
		require.False(t, engine.FilterForeign(jobKey(1, 2), owned))
	}
}
