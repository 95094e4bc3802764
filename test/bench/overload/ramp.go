package overload

import (
	"context"
	"log"
	"os"
	"sync"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/rig"
)

// factors are the multiples of the capacity that the steps offer.
var factors = [...]float64{0.5, 2, 4, 0.5}

const (
	peakStep = 2
	lastStep = len(factors) - 1

	tableName = "load"
	// doctorTimeout is how long the diagnosis may take before it counts as failed.
	doctorTimeout = 10 * time.Second
)

// ramp is the result of offering the steps to one cluster.
type ramp struct {
	kind, protocol string
	capacity       float64 // answers per second
	slots          []tally
	cores          [len(factors)]float64 // that the generator used in each step
	elections      int64                 // of the shard that had the most
	doctor         time.Duration         // at the peak; 0 if it failed
	memory         int64                 // the peak of the largest server
}

func (r *ramp) step(i int) []tally {
	n := len(r.slots) / len(factors)
	return r.slots[i*n : (i+1)*n]
}

func (t *trial) ramp(ctx context.Context, k kind, p protocol) error {
	if err := t.createFilled(ctx, k); err != nil {
		return err
	}
	d, err := p.open(ctx, t, tableName, k)
	if err != nil {
		return err
	}
	defer d.close()
	if err := awaitServing(ctx, d, 64); err != nil {
		return err
	}
	r := &ramp{kind: k.name, protocol: p.name}
	if r.capacity, err = t.bestCapacity(ctx, d, k.callers); err != nil {
		return err
	}
	before, err := t.cluster.Admin.QueryTable(ctx, tableName)
	if err != nil {
		return err
	}
	if err := t.offerSteps(ctx, d, r); err != nil {
		return err
	}
	after, err := t.cluster.Admin.QueryTable(ctx, tableName)
	if err != nil {
		return err
	}
	for i, p := range before.Partitions {
		r.elections = max(r.elections, after.Partitions[i].Term-p.Term)
	}
	if r.memory, err = t.cluster.PeakMemory(); err != nil {
		return err
	}
	t.report.ramps = append(t.report.ramps, r)
	return nil
}

// bestCapacity returns the highest of three rates of answers, since too low a capacity would flatter every result:
// with the usual callers, under an excess of calls, and with as many callers as are answered in a quarter of their
// timeout. More calls at once make larger batches, and a new server needs a moment to reach its speed.
func (t *trial) bestCapacity(ctx context.Context, d driver, callers int) (float64, error) {
	length := 2 * t.step / 3
	best, err := capacity(ctx, d, callers, length/2)
	if err != nil {
		return 0, err
	}
	best = max(best, answersAt(ctx, d, 3*best, length))
	last, err := capacity(ctx, d, min(max(callers, int(best*t.timeout.Seconds()/4)), poolQueue), length)
	return max(best, last), err
}

func (t *trial) offerSteps(ctx context.Context, d driver, r *ramp) error {
	var diagnosing sync.WaitGroup
	defer diagnosing.Wait()
	line, n := newTimeline(time.Duration(len(factors))*t.step, t.timeout), 0
	for i, factor := range factors {
		if i == peakStep {
			diagnosing.Go(func() { r.doctor = t.timeDoctor(ctx) })
		}
		used := bench.ProcessCPU(os.Getpid())
		offer(ctx, factor*r.capacity, line.begin.Add(time.Duration(i+1)*t.step), func(now time.Time) {
			d.start(n, line.offered(now))
			n++
		})
		r.cores[i] = (bench.ProcessCPU(os.Getpid()) - used).Seconds() / t.step.Seconds()
	}
	err := rig.Sleep(ctx, t.timeout)
	var failure error
	if r.slots, failure = line.result(); failure != nil {
		log.Print("  first failure: ", failure)
	}
	return err
}

// timeDoctor lets the queues grow for a third of a step, and returns how long a new client then takes to
// diagnose the cluster, or 0 if it cannot.
func (t *trial) timeDoctor(ctx context.Context) time.Duration {
	if rig.Sleep(ctx, t.step/3) != nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	begin := time.Now()
	a, err := admin.Open(ctx, []string{t.cluster.Meta})
	if err == nil {
		defer a.Close()
		_, _, err = a.Doctor(ctx, 0)
	}
	if err != nil {
		log.Print("  doctor: ", err)
		return 0
	}
	return time.Since(begin)
}
