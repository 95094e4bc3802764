package sim

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

var (
	seedFlag     = flag.Uint64("sim.seed", 0, "the seed that TestOne runs, or the first of TestSearch; there, 0 = by the time")
	stepsFlag    = flag.Int("sim.steps", 40, "steps that a seed draws")
	scheduleFlag = flag.String("sim.schedule", "", "the file that TestOne runs")
)

// TestShort runs a few steps of a fixed seed.
func TestShort(t *testing.T) { requirePasses(t, generate(shortSeed, shortSteps)) }

const shortSeed, shortSteps = 1, 8

var twinsFlag = flag.Uint64("sim.twins", 3, "how many seeds TestTwins runs")

// TestTwins compares lazy and eager runs for the seeds after TestShort's.
func TestTwins(t *testing.T) {
	skip.IfShort(t)
	for i := range *twinsFlag {
		seed := shortSeed + 1 + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var journal strings.Builder
			require.NoError(t, compareTwins(t, seed, &journal), "journal:\n%s", &journal)
		})
	}
}

// TestRegressions replays the schedules that have failed before.
func TestRegressions(t *testing.T) {
	skip.IfShort(t)
	files, err := filepath.Glob(filepath.Join(regressions, "*.txt"))
	require.NoError(t, err)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { requirePasses(t, readSchedule(t, file)) })
	}
}

const regressions = "testdata"

func requirePasses(t *testing.T, s schedule) {
	var journal strings.Builder
	o := simulate(t, s, &journal)
	require.NoError(t, o.err, "schedule:\n%v\njournal:\n%s", s, &journal)
	require.Positive(t, o.calls)
}

func readSchedule(t *testing.T, file string) schedule {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	s, err := parseSchedule(string(text))
	require.NoError(t, err, file)
	return s
}

// TestOne runs one seed or file, and prints the journal. A search runs it in a process of its own.
func TestOne(t *testing.T) {
	s := generate(*seedFlag, *stepsFlag)
	if *scheduleFlag != "" {
		s = readSchedule(t, *scheduleFlag)
	} else if *seedFlag == 0 {
		t.Skip("needs -sim.seed or -sim.schedule")
	}
	o := simulate(t, s, os.Stdout)
	fmt.Printf("%s%v in %d steps, %d keys undecided, %d calls\n", ranPrefix, o.clusterTime, o.steps, o.undecided, o.calls)
	if o.err != nil {
		fmt.Printf("%s%v\n", violationPrefix, o.err)
		t.Fail()
	}
}
