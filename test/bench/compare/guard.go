package compare

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
)

var guardLoads = []struct {
	replicas int
	workload string
	inFlight int
}{
	{1, "get", 1}, {1, "get", 512}, {1, "multi_get", 16}, {1, "scan", 8}, {1, "set", 1}, {1, "set", 512},
	{3, "set", 1}, {3, "set", 512}, {3, "mixed", 128},
}

// buildOld is a command that builds the commit $1, or the default one, and prints the program's path.
const buildOld = `scripts/build-commit.sh "${1:-$(git describe --tags --abbrev=0 2>/dev/null || git rev-list --first-parent --max-count=51 HEAD | tail -n 1)}"`

// Guard compares this tree with an older commit in short runs. It judges nothing: on a busy machine a ratio
// of 0.9 may be noise. CPU per call is disturbed less; run it again before believing either.
func Guard(l *rig.Lab) func(context.Context) error {
	c, only := newContest(l, 30, "0.5").withFormer(), new(regexp.Regexp)
	old := l.String("old", "", "the commit to build without -former; empty = the last tag, or else the commit 50 before this")
	l.TextVar(only, "only", regexp.MustCompile("."), "the loads that match, such as 'scan|set 512' or bench3")
	l.Env("only")
	l.Operands = "old"
	return func(ctx context.Context) error {
		if c.former == "" {
			log.Print("building the old commit, which takes minutes the first time")
			out, _, err := rig.Output(ctx, "sh", "-c", buildOld, "sh", *old)
			if err != nil {
				return err
			}
			c.former = strings.TrimSpace(string(out))
		}
		return c.guard(ctx, only)
	}
}

func (c *contest) guard(ctx context.Context, only *regexp.Regexp) error {
	var boxes []*rig.Cluster
	byReplicas := map[int][]contestant{}
	for _, build := range []build{{"old", c.former}, {"new", c.Arion}} {
		box, err := c.Onebox(build.binary, "--table", "bench1:8:1", "--table", "bench3:8:3")
		if err != nil {
			return err
		}
		boxes = append(boxes, box)
		for _, n := range []int{1, 3} {
			// The load generator is the new one for both: only the servers are compared.
			byReplicas[n] = append(byReplicas[n], contestant{build.name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
				awaitRest(boxes[0], boxes[1])
				return box.Bench(ctx, fmt.Sprint("bench", n), o.Workload, "--in-flight", o.InFlight, "--records", o.Records,
					"--duration", o.Duration, "--sort-keys", 100, "--batch", 100)
			}})
		}
	}
	var rows []row
	for _, g := range guardLoads {
		if only.MatchString(fmt.Sprintf("bench%d %s %d", g.replicas, g.workload, g.inFlight)) {
			name := fmt.Sprintf("%s, %d in flight, %d replicas", g.workload, g.inFlight, g.replicas)
			rows = append(rows, row{name, c.load(g.workload, 1, g.inFlight), byReplicas[g.replicas]})
		}
	}
	if len(rows) == 0 {
		return fmt.Errorf("-only %q matches no load", only)
	}
	if err := c.fill(ctx, 1, 512, slices.Concat(byReplicas[1], byReplicas[3])); err != nil {
		return err
	}
	return cmp.Or(c.play(ctx, rows...), c.finish(ctx))
}

// awaitRest waits up to five seconds for flushes and compactions, which would otherwise slow the other build's run.
func awaitRest(a, b *rig.Cluster) {
	for range 50 {
		before := a.CPU() + b.CPU()
		time.Sleep(100 * time.Millisecond)
		if a.CPU()+b.CPU()-before <= 10*time.Millisecond {
			return
		}
	}
}
