package rocks

import (
	goflag "flag"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine/rocks/faultfs"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var allFaults = goflag.Bool("all-faults", false, "make TestEachFileOperationFails run all cases instead of a sample")

// workload runs until its first error. It flushes before it closes, because RocksDB 7.8 can crash if a database is
// closed just as it resumes.
func (r *faultRun) workload() error {
	return r.do(r.open, r.apply, r.flush, r.apply, r.flush, r.merge, r.apply, r.ingest, r.apply, r.flush, r.checkpoint,
		r.mergeGradually, r.apply, r.flush, r.close, r.open, r.apply, r.flush)
}

// A faultCase fails one file operation of the workload.
type faultCase struct {
	position int
	err      syscall.Errno
	resume   bool // write again before the restart
}

func (c faultCase) String() string {
	return fmt.Sprintf("%d %v resume=%t", c.position, c.err, c.resume)
}

func (c faultCase) run(t *testing.T) {
	t.Parallel()
	r := newFaultRun(t)
	fault := faultfs.Inject(t, r.root, faultfs.Fault{Pattern: "*", Skip: c.position, Times: 1, Err: c.err})
	err := r.workload()
	fault.Stop()
	t.Logf("%s: %v", fault.FirstFailed(), err)
	if err != nil && c.err != syscall.EIO {
		require.ErrorIs(t, err, syscall.ENOSPC, "callers wait or release space only for this error")
	}
	if r.e != nil && c.err != syscall.EIO && (c.resume || r.e.Stats().MustReopen) {
		r.requireResumes()
	}
	r.requireRestart()
	if r.checkpointed != 0 {
		require.Equal(t, r.checkpointed, requirePrefix(t, open(t, r.opener, filepath.Join(r.root, "checkpoint"))))
	}
}

// Each write, sync, rename, link and mkdir of RocksDB fails once. After a restart, the database must have all flushed
// writes. After a lack of space or quota, it must also resume without a restart.
func TestEachFileOperationFails(t *testing.T) {
	skip.IfShort(t)
	const sample = 12
	r := newFaultRun(t)
	counter := faultfs.Inject(t, r.root, faultfs.Fault{Pattern: "*"})
	require.NoError(t, r.workload())
	require.Greater(t, counter.Matched(), sample)

	var cases []faultCase
	for position := range counter.Matched() {
		cases = append(cases, faultCase{position, syscall.EIO, false}, faultCase{position, syscall.ENOSPC, false},
			faultCase{position, syscall.ENOSPC, true}, faultCase{position, syscall.EDQUOT, true})
	}
	if !*allFaults {
		cases = seed.Sample(t, cases, sample)
	}
	for _, c := range cases {
		t.Run(c.String(), c.run)
	}
}
