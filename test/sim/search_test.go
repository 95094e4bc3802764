package sim

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	timeFlag   = flag.Duration("sim.time", 0, "how long TestSearch tries one seed after the other")
	jobsFlag   = flag.Int("sim.jobs", 1, "seeds that TestSearch runs at once")
	shrinkFlag = flag.Duration("sim.shrink", 10*time.Minute, "how long a failing schedule is shrunk")
	saveFlag   = flag.String("sim.save", regressions, "the directory for failing schedules")
	goOnFlag   = flag.Bool("sim.keep-going", false, "go on with the next seed after a failure")
)

// The lines of TestOne that a search reads.
const (
	ranPrefix       = "cluster time: "
	violationPrefix = "violation: "
)

var (
	ranLine       = regexp.MustCompile(`(?m)^` + ranPrefix + `(\S+) in (\d+) steps, (\d+) keys`)
	violationLine = regexp.MustCompile(`(?m)^` + violationPrefix + `(([^:\n]*).*)`)
	crashLine     = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
)

// A trial is a run in a process of its own, so that a panic or a deadlock is a result like any other.
type trial struct {
	check, summary   string // of its failure; "" if it has passed
	output           string
	steps            int // that were begun
	undecided        int
	cluster, process time.Duration
}

// runtimeSettings trade memory for speed. A trial uses one thread, collects garbage seldom, and keeps
// the stacks and pages that it will soon need again.
var runtimeSettings = []string{"GOMAXPROCS=1", "GOGC=600", "GODEBUG=gcshrinkstackoff=1,madvdontneed=0"}

// A program is a build of these tests, with its environment.
type program struct {
	path string
	env  []string
}

// scratchDir makes a directory for the real files of a trial, in memory where the system offers
// that. Archives are synced every few seconds of virtual time, and all servers wait meanwhile.
func scratchDir() (string, error) {
	if dir, err := os.MkdirTemp("/dev/shm", "arion-sim"); err == nil {
		return dir, nil
	}
	return os.MkdirTemp("", "arion-sim")
}

func (p program) try(s schedule) (trial, error) {
	dir, err := scratchDir()
	if err != nil {
		return trial{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // only temporary files
	file := filepath.Join(dir, "schedule")
	if err := os.WriteFile(file, []byte(s.String()), 0o600); err != nil {
		return trial{}, err
	}
	cmd := exec.Command(p.path, "-test.run=^TestOne$", "-sim.schedule="+file, "-sim.standstill="+standstillFlag.String())
	cmd.Env = slices.Concat(os.Environ(), runtimeSettings, []string{"TMPDIR=" + dir}, p.env)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return trial{}, err
	}
	t := trial{output: string(out), steps: len(s.steps), process: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
	if m := ranLine.FindStringSubmatch(t.output); m != nil {
		t.cluster, _ = time.ParseDuration(m[1])
		t.steps, _ = strconv.Atoi(m[2])
		t.undecided, _ = strconv.Atoi(m[3])
	}
	switch m := violationLine.FindStringSubmatch(t.output); {
	case m != nil:
		t.check, t.summary = m[2], m[1]
	case err != nil:
		t.check, t.summary = "crash", "crash: "+cmp.Or(string(crashLine.Find(out)), string(bytes.TrimSpace(out)))
	}
	return t, nil
}

// A tally sums up trials.
type tally struct {
	runs, failures, undecided int
	cluster, process          time.Duration
}

func (t *tally) add(one trial) {
	t.runs, t.cluster, t.process = t.runs+1, t.cluster+one.cluster, t.process+one.process
	t.undecided += one.undecided
	if one.check != "" {
		t.failures++
	}
}

func (t tally) String() string {
	return fmt.Sprintf("%d runs, %d failed, %d keys undecided; %.2f cluster hours in %v of processor time, or %.0f cluster hours per processor hour",
		t.runs, t.failures, t.undecided, t.cluster.Hours(), t.process.Round(time.Second), float64(t.cluster)/float64(max(t.process, 1)))
}

// TestSearch tries one seed after the other. It shrinks and saves the schedule of each that fails.
func TestSearch(t *testing.T) {
	if *timeFlag == 0 {
		t.Skip("runs for as long as asked; use make sim")
	}
	self, deadline := program{path: os.Args[0]}, time.Now().Add(*timeFlag)
	var mu sync.Mutex
	var total tally
	next := cmp.Or(*seedFlag, uint64(time.Now().UnixMilli()))
	take := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		next++
		return next - 1, time.Now().Before(deadline) && (*goOnFlag || !t.Failed())
	}
	var jobs sync.WaitGroup
	for range *jobsFlag {
		jobs.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				s := generate(seed, *stepsFlag)
				result, err := self.try(s)
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				total.add(result)
				mu.Unlock()
				fmt.Printf("seed %d: %v in %v: %.300s\n", seed, result.cluster.Round(time.Second), result.process.Round(time.Second/10), cmp.Or(result.summary, "ok"))
				if result.check != "" {
					t.Fail()
					t.Error(self.report(s, result))
				}
			}
		})
	}
	jobs.Wait()
	fmt.Println(total)
}

// attempts is how often a shorter schedule is run before it counts as passing. Goroutines run in
// another order each time, so a failure need not come at once.
const attempts = 2

// report shrinks a schedule that has failed, and saves it with the output of its last failure.
func (p program) report(s schedule, failed trial) string {
	fmt.Printf("%v\n", s)
	deadline := time.Now().Add(*shrinkFlag)
	s.steps = s.steps[:min(failed.steps, len(s.steps))]
	s = shrink(s, func(shorter schedule) bool {
		for i := 0; i < attempts && time.Now().Before(deadline); i++ {
			if again, err := p.try(shorter); err == nil && again.check == failed.check {
				failed = again
				return true
			}
		}
		return false
	})
	name := filepath.Join(*saveFlag, fmt.Sprintf("%s-%d", strings.ReplaceAll(failed.check, " ", "-"), s.seed))
	headline, _, _ := strings.Cut(failed.summary, "\n")
	text := fmt.Sprintf("# %.200s\n%v", headline, s)
	if err := cmp.Or(os.WriteFile(name+".txt", []byte(text), 0o644), os.WriteFile(name+".log", []byte(failed.output), 0o644)); err != nil {
		return fmt.Sprintf("%s\nnot saved: %v", text, err)
	}
	return fmt.Sprintf("%s\nsaved as %s.txt, with the journal in %[2]s.log", text, name)
}

func TestShrinkKeepsWhatFailsTogether(t *testing.T) {
	s := generate(1, 40)
	s.steps[7], s.steps[29] = step{"first"}, step{"second"}
	got := shrink(s, func(s schedule) bool {
		return strings.Contains(s.String(), "first") && strings.Contains(s.String(), "second")
	})
	require.Equal(t, schedule{seed: 1, unequal: s.unequal, steps: []step{{"first"}, {"second"}}}, got)
}
