package sim

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var fileFaultsFlag = flag.String("sim.file-faults", "",
	"make TestEachFileOperationFails run the cases that match this regular expression, instead of a sample")

// A fileOp identifies a file operation across runs. A position among all operations would not, because the order in
// which goroutines run varies.
type fileOp struct {
	step, server, op, file string
	nth                    int // among the operations that agree in the other fields
}

// A fileFault fails one operation. The zero value fails none.
type fileFault struct {
	fileOp
	err syscall.Errno
}

var errnoNames = map[syscall.Errno]string{syscall.ENOSPC: "ENOSPC", syscall.EDQUOT: "EDQUOT", syscall.EIO: "EIO"}

func (f fileFault) String() string {
	return fmt.Sprintf("%s,%s,%s,%s,%d,%s", f.step, f.server, f.op, f.file, f.nth, errnoNames[f.err])
}

// varyingName matches the ids, indexes and times in file names.
var varyingName = regexp.MustCompile(`[0-9a-f]{8,}|[0-9]+`)

// An injector records the file operations of a run, and fails one of them.
type injector struct {
	fault fileFault

	mu     sync.Mutex
	step   string
	counts map[fileOp]int
	ops    []fileOp
	struck bool
}

func (i *injector) begin(step string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.step = step
}

func (i *injector) hasStruck() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.struck
}

// strikes records an operation, and reports whether it must fail.
func (i *injector) strikes(server, op, file string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	kind := fileOp{step: i.step, server: server, op: op, file: varyingName.ReplaceAllString(file, "N")}
	i.counts[kind]++
	this := kind
	this.nth = i.counts[kind]
	i.ops = append(i.ops, this)
	i.struck = i.struck || this == i.fault.fileOp
	return this == i.fault.fileOp
}

// attach makes the injector see the operations on a server's disk.
func (i *injector) attach(s *site, server string) {
	s.Disk(server).Inject(func(op, path string) *memdisk.Fault {
		file := filepath.ToSlash(strings.TrimPrefix(path, s.Dir(server)))
		if !i.strikes(server, op, file) {
			return nil
		}
		fault := &memdisk.Fault{Err: i.fault.err}
		if i.fault.err == syscall.EIO && (op == "write" || op == "sync") && logSegment.MatchString(file) {
			fault.Then = func() { s.Kill(server) } // a failed raft log ends the process
		}
		return fault
	})
}

// Each change and sync of the servers' own files fails once. A server must recover from a lack of space or quota
// without a restart, and from an I/O error with at most one. No acknowledged write may be lost, even if the power
// fails afterwards.
func TestEachFileOperationFails(t *testing.T) {
	skip.IfShort(t)
	const sample = 12
	ops := runFileWorkload(t, fileFault{}).ops
	for _, file := range workloadFiles {
		assert.True(t, slices.ContainsFunc(ops, func(o fileOp) bool { return strings.Contains(o.file, file) }),
			"the workload does not write %s", file)
	}
	var faults []fileFault
	for _, op := range ops {
		faults = append(faults, fileFault{op, syscall.ENOSPC}, fileFault{op, syscall.EDQUOT}, fileFault{op, syscall.EIO})
	}
	slices.SortFunc(faults, func(a, b fileFault) int { return cmp.Compare(a.String(), b.String()) })
	if *fileFaultsFlag == "" {
		faults = seed.Sample(t, faults, sample)
	}
	chosen := regexp.MustCompile(*fileFaultsFlag)
	faults = slices.DeleteFunc(faults, func(f fileFault) bool { return !chosen.MatchString(f.String()) })
	struck := 0
	for _, fault := range faults {
		t.Run(fault.String(), func(t *testing.T) {
			if runFileWorkload(t, fault).hasStruck() {
				struck++
			} else {
				t.Log("the operation did not occur in this run")
			}
		})
	}
	t.Logf("%d operations, %d cases, %d faults injected", len(ops), len(faults), struck)
	require.Positive(t, struck)
}
