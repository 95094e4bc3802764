package ops

import (
	"fmt"
	"math"
	"time"
)

const (
	// skewWarning is how far a node's own clock may be from the others' before it goes
	// by the median of all.
	skewWarning = 500 * time.Millisecond
	// clocksNeeded is the fewest clocks whose median tolerates one wrong clock.
	clocksNeeded = 3
	// aheadWarning is more than the clocks of two servers differ.
	aheadWarning = 10 * time.Second
)

// shardClocks reports shards whose clock is ahead of real time. A shard's clock is the largest
// timestamp that it has applied, so it stays ahead after the clock at fault has been corrected.
func (d *doctor) shardClocks() {
	for _, n := range d.now.Nodes {
		// The greatest lead of the clock of a shard on the server.
		if lead := seconds(n.Metrics.Sum("arion_replica_shard_clock_ahead_seconds")); lead > aheadWarning {
			d.find(codeShardClockAhead, Critical, "node "+n.Addr,
				"a shard's clock is ahead, so records with a TTL expire early or immediately",
				difference(lead.Round(time.Second)), "remote_command -l "+n.Advertised()+" replica.clock")
		}
	}
}

// clocks names the servers whose clocks are off.
//
// If most clocks disagree with the cluster's time, that time is the suspect, and there is one
// finding for the cluster instead.
func (d *doctor) clocks() {
	const metric = "arion_clock_ahead_seconds" // of the cluster's time
	clocks, wrong := 0, []Finding{}
	for subject, s := range d.now.servers() {
		ahead := s.Metrics.Sum(metric)
		if !s.Metrics.Has(metric) || math.IsNaN(ahead) {
			continue // it has not compared its clock yet
		}
		clocks++
		if lead := seconds(ahead).Round(time.Millisecond); lead.Abs() > skewWarning {
			wrong = append(wrong, Finding{Subject: subject, Evidence: difference(lead)})
		}
	}
	if 2*len(wrong) > clocks {
		d.find(codeClusterTimeDiffers, Warning, "cluster",
			"most clocks differ from the cluster's time, as happens after all machines were "+
				"paused or with a faulty time server; the cluster's time converges on them at six minutes per hour, so that no "+
				"record with a TTL expires early",
			fmt.Sprintf("%d of %d clocks, %s: %s", len(wrong), clocks, wrong[0].Subject, wrong[0].Evidence),
			"check the clocks; if they are correct, wait, or adopt their time immediately: remote_command -t meta-server "+
				"clock.follow")
		return
	}
	what := "its clock is wrong, so it uses the median of all clocks instead"
	if clocks < clocksNeeded {
		what = "its clock differs from another server's, and two clocks are too few to determine which is correct: " +
			"records may expire early or late"
	}
	for _, w := range wrong {
		d.find(codeClockWrong, Warning, w.Subject, what, w.Evidence, "check its time synchronisation")
	}
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func difference(ahead time.Duration) string {
	if ahead < 0 {
		return fmt.Sprintf("%v behind", -ahead)
	}
	return fmt.Sprintf("%v ahead", ahead)
}
